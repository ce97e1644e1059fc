import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

/// Pods whose status reports runs that the runtime has forgotten.
struct LostInstanceTests {
  private static let now: Timestamp = Timestamp(milliseconds: 100_000)
  private static let sandbox: ObservedPod.Sandbox = .init(
    id: "s", isReady: true, attempt: 0, createdAt: now, addresses: ["10.0.0.2"])

  /// - Parameter states: For each container `new`, `running`, `waiting` or an exit code. The init
  ///   containers `i0`, `i1` precede a slash, and the main ones `c0`, `c1` follow it.
  private static func pod(_ policy: String, _ states: String) -> PodSpecification {
    var pod: JSONValue = ["spec": ["restartPolicy": .string(policy)]]
    let lists = [("i", "initContainer"), ("c", "container")]
    for ((prefix, list), part) in zip(
      lists, states.split(separator: "/", omittingEmptySubsequences: false))
    {
      let statuses = part.split(separator: " ").enumerated().map { index, state -> JSONValue in
        var status: JSONValue = ["name": .string("\(prefix)\(index)")]
        guard state != "new" else { return status }
        status["containerID"] = .string("containerd://\(prefix)\(index)")
        status["restartCount"] = 3
        if let code = Int(state) {
          status["state"] = ["terminated": ["exitCode": JSONValue(code)]]
        } else {
          status.set([:], at: "state", String(state))
          status["lastState"] = ["terminated": ["exitCode": 0]]
        }
        return status
      }
      pod.set(.array(statuses), at: "status", list + "Statuses")
      pod.set(.array(statuses.map { ["name": $0["name"] ?? ""] }), at: "spec", list + "s")
    }
    return PodSpecification(pod)
  }

  private func starts(_ pod: PodSpecification, _ observed: ObservedPod) -> String {
    PodWorker().plan(pod: pod, observed: observed, intent: .run, now: Self.now).steps.compactMap {
      if case .start(let name, let attempt) = $0 { "\(name)#\(attempt)" } else { nil }
    }.joined(separator: " ")
  }

  @Test(arguments: [
    ("Never", "/running", "Failed", ""), ("Never", "/0", "Succeeded", ""),
    ("Never", "/0 running", "Failed", ""), ("Never", "running/new", "Failed", ""),
    ("Never", "0/running", "Failed", ""), ("Never", "/new", "Pending", "c0#0"),
    ("OnFailure", "/0", "Succeeded", ""), ("OnFailure", "/0 running", "Running", "c1#4"),
    ("OnFailure", "/1", "Running", "c0#4"), ("OnFailure", "/waiting", "Running", "c0#4"),
    ("Always", "/0", "Running", "c0#4"), ("Always", "0/running", "Running", "i0#4"),
  ])
  func theRestartPolicyStillDecides(policy: String, states: String, phase: String, started: String)
  {
    let pod = Self.pod(policy, states)
    var observed = ObservedPod(sandboxes: [Self.sandbox])
    observed.addLostInstances(of: pod)
    #expect(PodPhase.of(pod: pod, observed: observed).rawValue == phase)
    #expect(starts(pod, observed) == started)
  }

  @Test func theStatusKeepsTheCountAndSaysThatTheEndIsUnknown() throws {
    let pod = Self.pod("Never", "/running")
    var observed = ObservedPod()
    observed.addLostInstances(of: pod)
    let status = PodStatusBuilder(pod: pod, observed: observed, hostAddresses: [], now: Self.now)
    let container = try #require(CoreV1.PodStatus(status.status()).containerStatuses.first)
    #expect(container.state.terminated.reason == "ContainerStatusUnknown")
    #expect(container.state.terminated.exitCode == 137 && container.restartCount == 3)
  }

  @Test func onlyALastingLackOfAnAddressReplacesASandbox() {
    var previous: ObservedPod.Sandbox?
    let reports: [(seconds: Int64, addresses: [String], isReplaced: Bool)] = [
      (900, [], false), (930, ["10.0.0.2"], false), (990, [], false), (1_051, [], true),
    ]
    for report in reports {
      var sandbox = Self.sandbox
      sandbox.addresses = report.addresses
      sandbox.awaitAddress(
        for: Self.pod("Never", "/running"), after: previous,
        now: Self.now.adding(seconds: report.seconds))
      #expect((sandbox.mismatch != nil) == report.isReplaced, "after \(report.seconds) s")
      previous = sandbox
    }
  }

  @Test func aPrunedInitContainerDoesNotRunBesideTheNext() {
    let pod = Self.pod("Never", "0 running/new")
    let next = ObservedPod.Container(
      id: "i1", name: "i1", sandboxID: "s", attempt: 3, state: .running, createdAt: Self.now)
    var observed = ObservedPod(sandboxes: [Self.sandbox], containers: [next])
    observed.addLostInstances(of: pod)
    #expect(observed.containers.map(\.id) == ["i1", "i0"])
    #expect(starts(pod, observed) == "")
  }

  @Test(arguments: [
    ("Never", "/new", ["c0"], "Failed", ""), ("Never", "new/new", ["i0"], "Failed", ""),
    ("Always", "/new", ["c0"], "Running", "c0#1"), ("Never", "/0", ["c0"], "Succeeded", ""),
    ("Never", "new/new", ["i0", "c0"], "Failed", ""),
  ])
  func aRunThatNoStatusReportsCounts(
    policy: String, states: String, marked: [String], phase: String, started: String
  ) throws {
    let files = PodFiles(directory: TestFolder.folder(), logDirectory: "")
    defer { TestFolder.remove(files.directory) }
    for name in marked { try StartMarker(container: name, in: files).write(id: name, attempt: 0) }
    let pod = Self.pod(policy, states)
    var observed = ObservedPod(sandboxes: [Self.sandbox])
    observed.addLostInstances(
      of: pod, unreported: ["i0", "c0"].compactMap { StartMarker(container: $0, in: files).read() })
    #expect(PodPhase.of(pod: pod, observed: observed).rawValue == phase)
    #expect(starts(pod, observed) == started)
    if marked.count > 1 { #expect(observed.instances(of: "i0").first?.hasSucceeded == true) }
  }
}
