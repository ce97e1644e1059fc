import JSONDocument
import KubernetesClient
import KubernetesCore

/// How many pods a metric asks for. Pure.
///
/// The rules are those of upstream's horizontal pod autoscaler: pods that are starting, or that
/// nothing was measured of, may slow a change down but never reverse it.
struct ReplicaCalculator {
  /// What was measured of one pod, in thousandths of the metric's unit.
  struct Sample: Sendable, Hashable {
    var milliValue: Int64
    var time: Timestamp
    var windowSeconds: Int64
  }

  /// What a metric has to say.
  struct Proposal: Equatable {
    var replicas: Int
    /// The part `current` of the metric's status.
    var current: JSONValue
  }

  struct Problem: Error, Equatable, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }
  }

  /// How far a ratio may be from 1 without anything being done about it.
  struct Tolerance: Equatable {
    /// Upstream's default (`--horizontal-pod-autoscaler-tolerance`).
    var up = 0.1
    var down = 0.1

    func holds(_ ratio: Double) -> Bool { 1 - down <= ratio && ratio <= 1 + up }
  }

  /// How long the CPU that a new pod takes says nothing of what it will take; upstream's defaults.
  static let cpuInitializationSeconds: Int64 = 300
  static let initialReadinessSeconds: Int64 = 30

  /// Those that the target selects.
  let pods: [JSONValue]
  let currentReplicas: Int
  let tolerance: Tolerance
  let now: Timestamp

  private enum Part { case ready, unready, missing, ignored }

  private func part(_ pod: JSONValue, _ sample: Sample?, isCPU: Bool) -> Part {
    let facts = CoreV1.Pod(pod)
    if pod.meta.isBeingDeleted || facts.status.phase == "Failed" { return .ignored }
    if facts.status.phase == "Pending" { return .unready }
    guard let sample else { return .missing }
    guard isCPU else { return .ready }
    guard let condition = Conditions.find("Ready", in: pod["status"]),
      let start = pod.at("status", "startTime")?.stringValue.flatMap({ Timestamp(parsing: $0) })
    else { return .unready }
    let isReady = condition["status"] == "True"
    let changed =
      condition["lastTransitionTime"]?.stringValue.flatMap { Timestamp(parsing: $0) } ?? start
    if start.adding(seconds: Self.cpuInitializationSeconds) > now {
      // What was measured before it was ready is its start, not its work.
      let isEarly = sample.time < changed.adding(seconds: sample.windowSeconds)
      return !isReady || isEarly ? .unready : .ready
    }
    let neverWasReady =
      !isReady && start.adding(seconds: Self.initialReadinessSeconds) > changed
    return neverWasReady ? .unready : .ready
  }

  /// For a share of what the pods' containers request.
  ///
  /// - Parameter container: only this container of each pod counts; empty: all.
  func replicas(
    utilization target: Int64, of resource: String, container: String, samples: [String: Sample]
  ) throws(Problem) -> Proposal {
    let requests = try requests(of: resource, container: container)
    var used: Int64 = 0
    let replicas = try replicas(samples, isCPU: resource == "cpu") { values in
      var (total, requested): (Int128, Int128) = (0, 0)
      for (name, value) in values {
        guard let request = requests[name] else { continue }
        total += Int128(value)
        requested += Int128(request)
      }
      guard requested > 0 else { return nil }
      // The API has 32 bits for it.
      let utilization = Int64(Int32(clamping: total * 100 / requested))
      return (Double(utilization) / Double(target), utilization)
    } fallback: { name in
      Int64(clamping: Int128(requests[name] ?? 0) * Int128(max(100, target)) / 100)
    } measured: {
      used = $0
    }
    let values = samples.filter { requests[$0.key] != nil }
    let average = Self.mean(values.values.map(\.milliValue))
    return Proposal(
      replicas: replicas,
      current: [
        "averageUtilization": .int(used),
        "averageValue": .string(Quantity(milliValue: average).description),
      ])
  }

  /// For an average for each pod.
  func replicas(
    average target: Int64, isCPU: Bool, samples: [String: Sample]
  ) throws(Problem) -> Proposal {
    var average: Int64 = 0
    let replicas = try replicas(samples, isCPU: isCPU) { values in
      guard !values.isEmpty else { return nil }
      let mean = Self.mean(values.values)
      return (Double(mean) / Double(target), mean)
    } fallback: { _ in
      target
    } measured: {
      average = $0
    }
    return Proposal(
      replicas: replicas,
      current: ["averageValue": .string(Quantity(milliValue: average).description)])
  }

  /// - Parameters:
  ///   - ratio: of what is used to what is wanted, and what is used; nil: nothing is known.
  ///   - fallback: what a pod is taken to use of which nothing was measured, when there would be fewer.
  private func replicas(
    _ samples: [String: Sample], isCPU: Bool,
    ratio: ([String: Int64]) -> (Double, Int64)?, fallback: (String) -> Int64,
    measured: (Int64) -> Void
  ) throws(Problem) -> Int {
    guard !pods.isEmpty else {
      throw Problem("no pods returned by selector while calculating replica count")
    }
    var values = samples.mapValues(\.milliValue)
    var (ready, unready, missing): (Int, [String], [String]) = (0, [], [])
    for pod in pods {
      let name = pod.meta.name
      switch part(pod, samples[name], isCPU: isCPU) {
      case .ready: ready += 1
      case .missing: missing.append(name)
      case .unready:
        unready.append(name)
        values[name] = nil
      case .ignored: values[name] = nil
      }
    }
    guard !values.isEmpty else {
      throw Problem(
        "did not receive metrics for targeted pods (pods might be unready)")
    }
    guard let (first, used) = ratio(values) else {
      throw Problem("no metrics returned matched known pods")
    }
    measured(used)
    let mayGrow = first > 1
    if missing.isEmpty, !mayGrow || unready.isEmpty {
      return tolerance.holds(first) ? currentReplicas : Self.roundedUp(first * Double(ready))
    }
    // To shrink, those not measured must be taken to work as they should; to grow, to do nothing.
    if first < 1 {
      for name in missing { values[name] = fallback(name) }
    } else if mayGrow {
      for name in missing + unready { values[name] = 0 }
    }
    guard let (second, _) = ratio(values) else {
      throw Problem("no metrics returned matched known pods")
    }
    if tolerance.holds(second) || first < 1 && second > 1 || first > 1 && second < 1 {
      return currentReplicas
    }
    let wanted = Self.roundedUp(second * Double(values.count))
    if second < 1 && wanted > currentReplicas || second > 1 && wanted < currentReplicas {
      return currentReplicas
    }
    return wanted
  }

  /// For one value of something else: shared by all pods, or (`isAverage`) so much for each of them.
  func replicas(value: Int64, target: Int64, isAverage: Bool) -> Proposal {
    let ready = pods.count { CoreV1.Pod($0).status.phase == "Running" && CoreV1.Pod($0).isReady }
    let share = Double(value) / Double(target)
    let replicas: Int
    if isAverage {
      let ratio = currentReplicas == 0 ? .infinity : share / Double(currentReplicas)
      replicas = tolerance.holds(ratio) ? currentReplicas : Self.roundedUp(share)
      let mean = currentReplicas == 0 ? value : value / Int64(currentReplicas)
      return Proposal(
        replicas: replicas,
        current: ["averageValue": .string(Quantity(milliValue: mean).description)])
    }
    if currentReplicas == 0 {
      replicas = Self.roundedUp(share)
    } else {
      replicas = tolerance.holds(share) ? currentReplicas : Self.roundedUp(share * Double(ready))
    }
    return Proposal(
      replicas: replicas, current: ["value": .string(Quantity(milliValue: value).description)])
  }

  /// Thousandths by pod.
  private func requests(of resource: String, container: String) throws(Problem) -> [String: Int64] {
    var requests: [String: Int64] = [:]
    for pod in pods {
      // A ContainerResource metric is relative to its container, also with pod-level requests.
      if container.isEmpty, !CoreV1.Pod(pod).spec.resources.requests.isEmpty {
        guard let amount = PodResources.total(of: pod, .requests)[resource] else {
          throw Problem("missing pod-level request for \(resource) in Pod \(pod.meta.name)")
        }
        requests[pod.meta.name] = amount.milliValue
        continue
      }
      let sidecars = (pod.at("spec", "initContainers")?.arrayValue ?? [])
        .filter { $0["restartPolicy"] == "Always" }
      let all = (pod.at("spec", "containers")?.arrayValue ?? []) + sidecars
      var sum = Quantity.zero
      for item in all where container.isEmpty || item["name"]?.stringValue == container {
        guard
          let amount = PodResources.amounts(item.at("resources", "requests"))[resource]
        else {
          throw Problem(
            "missing request for \(resource) in container \(item["name"]?.stringValue ?? "") of "
              + "Pod \(pod.meta.name)")
        }
        sum += amount
      }
      requests[pod.meta.name] = sum.milliValue
    }
    return requests
  }

  /// Amounts may be as large as their type: their sum needs a larger one.
  private static func mean(_ values: some Collection<Int64>) -> Int64 {
    guard !values.isEmpty else { return 0 }
    return Int64(clamping: values.reduce(Int128(0)) { $0 + Int128($1) } / Int128(values.count))
  }

  private static func roundedUp(_ value: Double) -> Int {
    // Beyond any number of replicas that an autoscaler may ask for.
    Int(min(max(value.rounded(.up), 0), Double(Int32.max)))
  }
}
