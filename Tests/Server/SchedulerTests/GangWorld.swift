import JSONDocument
import KubernetesClient
import KubernetesCore

@testable import Scheduler

/// The pure scheduler state, with a model of the API server around it.
struct GangWorld {
  var state = SchedulerState()
  var pods: [String: JSONValue] = [:]
  var inFlight: [GangBinding] = []
  var reports: [SchedulerState.Attempt] = []
  /// The number of pods that one transaction holds.
  var transactionLimit: Int = .max
  var now: Int64 = 0
  var revision: UInt64 = 0

  /// Each node has 4 CPUs.
  init(nodes: Int) {
    for number in 0..<nodes { state.nodeChanged("n\(number)", node("n\(number)")) }
  }

  mutating func put(_ name: String, _ new: JSONValue?) {
    revision += 1
    state.podChanged(pods[name], new, revision: revision, now: now)
    pods[name] = new
  }

  mutating func group(_ name: String, _ minCount: Int) {
    revision += 1
    let object = json(
      #"{"metadata":{"name":"\#(name)","namespace":"n","uid":"\#(name)"},"#
        + #""spec":{"schedulingPolicy":{"gang":{"minCount":\#(minCount)}}}}"#)
    state.podGroupChanged(object.key, object, revision: revision)
  }

  mutating func members(_ group: String, _ cpus: [Int], from: Int = 0, spec: JSONValue = [:]) {
    var spec = spec
    spec["schedulingGroup"] = ["podGroupName": .string(group)]
    for (index, cpu) in cpus.enumerated() {
      put("\(group)\(from + index)", pod("\(group)\(from + index)", cpu: "\(cpu)", spec: spec))
    }
  }

  mutating func bind(_ attempt: SchedulerState.Attempt) {
    guard var pod = pods[attempt.pod.uid], let node = attempt.decision.node else { return }
    pod.set(.string(node), at: "spec", "nodeName")
    put(attempt.pod.uid, pod)
  }

  /// Returns whether there was work.
  mutating func step() -> Bool {
    switch state.step(now: now) {
    case nil: return false
    case .busy: break
    case .gang(let gang):
      guard let check = gang.sizeCheck else {
        inFlight.append(gang)
        break
      }
      let error = APIStatus(code: 413, reason: "", message: "too large")
      reports += state.sizeChecked(
        gang, error: check.pods.count > transactionLimit ? error : nil, now: now)
    case .pods(let attempts):
      for attempt in attempts {
        if case .place = attempt.decision { bind(attempt) } else { reports.append(attempt) }
      }
    }
    return true
  }

  mutating func commit() {
    for attempt in inFlight.flatMap(\.attempts) { bind(attempt) }
    inFlight = []
  }

  /// Advances the clock and runs until nothing is active.
  mutating func run(after milliseconds: Int64 = 0, commits: Bool = true) {
    now += milliseconds
    repeat {
      if commits { commit() }
      while step() {}
    } while commits && !inFlight.isEmpty
  }

  var bound: [String] {
    pods.filter { !CoreV1.Pod($0.value).spec.nodeName.isEmpty }.keys.sorted()
  }
  var victims: [String] { reports.flatMap { $0.preemption?.victims ?? [] }.map(\.uid).sorted() }
  var heldCount: Int { state.cluster.existing.reduce(0) { $0 + $1.pods.count } }

  func condition(_ group: String) -> String {
    let update = state.groups[ObjectKey(namespace: "n", name: group)]?.statusUpdate(now: .now)
    let condition = MetaV1.Condition(update?.object.at("status", "conditions")?[0] ?? [:])
    return "\(condition.status) \(condition.reason): \(condition.message)"
  }
}
