import JSONDocument
import KubernetesClient
import KubernetesCore

/// Creates, updates and deletes a workload, and waits for each phase to finish.
///
/// It polls one unfinished Deployment at a time and watches no pods, so it takes almost no CPU from
/// the cluster.
struct WorkloadDriver {
  struct Measurement: Sendable, CustomStringConvertible {
    var seconds: Double
    /// The CPU time of the control plane.
    var cpuSeconds: Double

    var description: String { "\(Int(seconds)) s, with \(Int(cpuSeconds)) s of CPU" }
  }

  private static let progressInterval: Duration = .seconds(10)
  private static let stallLimit: Duration = .seconds(1_800)
  private static let overloadCodes: Set<Int> = [429, 503, 504]

  let cluster: HollowCluster
  let client: HTTPSClient
  let workload: BenchWorkload
  let progress: @Sendable (String) -> Void

  /// Measures from the first Deployment's creation until all pods are available.
  func create() async throws -> Measurement {
    for name in workload.namespaces {
      _ = try await client.create(
        .namespaces, namespace: nil,
        object: ["apiVersion": "v1", "kind": "Namespace", "metadata": ["name": .string(name)]])
      try await cluster.wait(for: "the default ServiceAccount") {
        (try? await client.get(.serviceAccounts, namespace: name, name: "default")) != nil
      }
    }
    return try await measured(waitForRollouts) { [client, workload] in
      _ = try await client.create(
        .deployments, namespace: workload.namespace(of: $0), object: workload.deployment($0))
    }
  }

  /// Measures a rolling update of all Deployments at once.
  func update() async throws -> Measurement {
    let patch: JSONValue = [
      "spec": ["template": ["spec": ["containers": [["name": "app", "image": "app:2"]]]]]
    ]
    return try await measured(waitForRollouts) { [client, workload] in
      _ = try await client.patch(
        .deployments, namespace: workload.namespace(of: $0), name: workload.name(of: $0),
        patch: patch, type: .strategicMerge, subresource: nil)
    }
  }

  /// Measures from the first Deployment's deletion until no pod is left.
  func delete() async throws -> Measurement {
    try await measured(waitForNoPods) { [client, workload] in
      try await client.delete(
        .deployments, namespace: workload.namespace(of: $0), name: workload.name(of: $0),
        options: DeleteOptions(propagationPolicy: "Background"))
    }
  }

  private func measured(
    _ finish: () async throws -> Void, request: @escaping @Sendable (Int) async throws -> Void
  ) async throws -> Measurement {
    let start = ContinuousClock.now
    let cpu = ProcessFigures.of(cluster.controlPlaneProcesses).cpuSeconds
    _ = try await measure(workers: 16, count: workload.deployments) { number in
      for attempt in 1...10 {
        do {
          return try await request(number)
        } catch let status as APIStatus {
          // An earlier attempt took effect although its response was lost.
          if attempt > 1, [404, 409].contains(status.code) { return }
          guard attempt < 10, Self.overloadCodes.contains(status.code) else { throw status }
        }
      }
    }
    try await finish()
    return Measurement(
      seconds: (.now - start) / .seconds(1),
      cpuSeconds: ProcessFigures.of(cluster.controlPlaneProcesses).cpuSeconds - cpu)
  }

  private func waitForRollouts() async throws {
    var namespaces = workload.namespaces[...]
    var awaited: String?
    try await poll("pods rolled out") {
      try await list(in: nil).reduce(0) { $0 + rolledOutPods(of: $1) }
    } until: {
      while let namespace = namespaces.first {
        if let awaited,
          try await !isRolledOut(client.get(.deployments, namespace: namespace, name: awaited))
        {
          return false
        }
        awaited = try await list(in: namespace).last { !isRolledOut($0) }?.meta.name
        if awaited != nil { return false }
        namespaces.removeFirst()
      }
      return true
    }
  }

  private func waitForNoPods() async throws {
    func remaining() async throws -> Int {
      let page = try await client.read(path: "/api/v1/pods?limit=1")
      return (page["items"]?.arrayValue?.count ?? 0)
        + Int(page.at("metadata", "remainingItemCount")?.intValue ?? 0)
    }
    try await poll("pods deleted") {
      try await workload.pods - remaining()
    } until: {
      try await remaining() == 0
    }
  }

  /// Waits for `isDone`, and prints `count` at intervals. Throws if the count stalls.
  private func poll(
    _ label: String, count: () async throws -> Int, until isDone: () async throws -> Bool
  ) async throws {
    var printed = ContinuousClock.now
    var last = (count: 0, time: ContinuousClock.now)
    try await cluster.wait(for: label, seconds: 86_400) {
      if try await unlessOverloaded(isDone) == true { return true }
      guard .now - printed > Self.progressInterval else { return false }
      let count = try await unlessOverloaded(count) ?? last.count
      printed = .now
      if count != last.count { last = (count, printed) }
      guard printed - last.time < Self.stallLimit else {
        throw HollowCluster.Failure(
          description: "stalled at \(count) of \(workload.pods) \(label); check that the pods fit "
            + "the nodes")
      }
      let memory = Int(ProcessFigures.of(cluster.controlPlaneProcesses).residentMegabytes)
      progress("\(count) of \(workload.pods) \(label), control plane at \(memory) MB")
      return false
    }
  }

  /// Returns nil if the server is too busy to respond, which must not end a long run.
  private func unlessOverloaded<Value>(_ read: () async throws -> Value) async throws -> Value? {
    do {
      return try await read()
    } catch let status as APIStatus where Self.overloadCodes.contains(status.code) {
      progress("retrying: \(status)")
      return nil
    }
  }

  private func list(in namespace: String?) async throws -> [JSONValue] {
    try await client.list(.deployments, namespace: namespace, options: ListOptions()).items
  }

  /// The number of available pods of the current template, at least.
  private func rolledOutPods(of deployment: JSONValue) -> Int {
    func status(_ field: String) -> Int64 { deployment.at("status", field)?.intValue ?? 0 }
    guard status("observedGeneration") == deployment.meta.generation else { return 0 }
    return Int(max(0, status("availableReplicas") - status("replicas") + status("updatedReplicas")))
  }

  private func isRolledOut(_ deployment: JSONValue) -> Bool {
    rolledOutPods(of: deployment) == workload.replicas
      && deployment.at("status", "replicas")?.intValue == Int64(workload.replicas)
  }
}
