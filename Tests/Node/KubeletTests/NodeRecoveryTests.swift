import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct NodeRecoveryTests {
  private static let early: String = "2026-01-01T00:00:00Z"
  private static let late: String = "2026-01-02T00:00:00Z"

  private func volume(tracked: Bool, recorded: Bool, claim uid: String = "1") -> LocalVolume? {
    LocalVolume(
      volume: [
        "metadata": [
          "name": "pvc-1", "creationTimestamp": .string(Self.early),
          "annotations": tracked ? [LocalPath.tracksCreationAnnotation: "true"] : [:],
        ], "spec": ["local": ["path": "/v/pvc-1"]],
      ],
      claim: [
        "metadata": ["uid": .string(uid)],
        "status": ["conditions": recorded ? [["type": .string(LocalPath.createdCondition)]] : []],
      ], volumesDirectory: "/v")
  }

  @Test(arguments: [
    (true, false, late, false, true), (true, true, early, false, false),
    (true, false, early, true, false),
    // Volumes of earlier builds.
    (false, false, early, false, true), (false, false, early, true, false),
    (false, false, late, false, false), (false, true, early, false, false),
  ])
  func onlyAnUnusedVolumeGetsADirectory(
    tracked: Bool, recorded: Bool, podCreated: String, hasRun: Bool, expected: Bool
  ) throws {
    let pod = PodSpecification([
      "metadata": ["creationTimestamp": .string(podCreated)],
      "spec": ["containers": [["name": "c", "volumeMounts": [["name": "data"]]]]],
      "status": ["containerStatuses": hasRun ? [["name": "c", "containerID": "x://1"]] : []],
    ])
    let local = try #require(volume(tracked: tracked, recorded: recorded))
    #expect(local.isUnused(before: pod, as: "data") == expected)
  }

  @Test func aRetainedVolumeIsNeverCreatedForAnotherClaim() {
    #expect(volume(tracked: true, recorded: false, claim: "2") == nil)
  }

  @Test(arguments: [
    ("10.1.1.5", "192.0.2.1", false, "", false), ("10.1.2.5", "192.0.2.1", false, "", true),
    ("10.1.1.5", "192.0.2.9", false, "status.podIP", false),
    ("10.1.1.5", "192.0.2.9", false, "status.hostIP", true), ("", "192.0.2.9", true, "", true),
    ("", "192.0.2.1", true, "", false), ("", "", true, "", false),
  ])
  func sandboxesFollowTheNodesAddresses(
    address: String, createdOn: String, hostNetwork: Bool, field: String, isStale: Bool
  ) throws {
    let variable: JSONValue = ["valueFrom": ["fieldRef": ["fieldPath": .string(field)]]]
    let pod = Sample.pod([
      "hostNetwork": .bool(hostNetwork), "containers": [["name": "c", "env": [variable]]],
    ])
    let node = SandboxAddresses(
      nodeAddress: "192.0.2.1", podRanges: IPRanges(parsing: "10.1.1.0/24"))
    #expect((node.mismatch(of: pod, addresses: [address], createdOn: createdOn) != nil) == isStale)
  }

  @Test(arguments: [("Always", true), ("OnFailure", true), ("Never", false)])
  func aStaleSandboxIsStoppedGracefully(policy: String, restarts: Bool) {
    let pod = Sample.pod([
      "restartPolicy": .string(policy), "terminationGracePeriodSeconds": 7,
      "containers": [["name": "c"]],
    ])
    var sandbox = Sample.sandbox("s")
    sandbox.mismatch = "moved"
    func steps(_ container: ObservedPod.Container) -> [PodWorker.Step] {
      PodWorker().plan(
        pod: pod, observed: Sample.observed(container, sandboxes: [sandbox]), intent: .run,
        now: Sample.at(5)
      ).steps
    }
    let kill = PodWorker.Step.kill(
      id: "c-0", container: "c", graceSeconds: 7, message: "Pod sandbox changed: moved",
      isReplaced: restarts)
    #expect(steps(Sample.running("c")) == [kill])
    #expect(steps(Sample.exited("c", 0, isReplaced: restarts)) == [.stopSandbox(id: "s")])
  }

  @Test(arguments: [
    ([:], true), ([NodeAnnotation.forcesVXLAN: "false"], false),
    ([NodeAnnotation.hostNetwork: "192.0.2.1/24"], false),
    ([NodeAnnotation.hostNetwork: "192.0.2.1/24", NodeAnnotation.forcesVXLAN: "true"], true),
  ])
  func newNodesUseVXLANAndUpgradedOnesKeepTheirRoutes(annotations: [String: String], tunnels: Bool)
  {
    let node: JSONValue = ["metadata": ["annotations": JSONValue(strings: annotations)]]
    #expect(NodeNetworkAgent.requiresTunnel(node) == tunnels)
  }

  @Test(arguments: [(3_607, true), (600, true), (-5, false), (86_400, false)] as [(Int64, Bool)])
  func aTokenFromAWrongClockIsRecognized(lifetime: Int64, expected: Bool) {
    #expect(
      PodTokens.isPlausible(
        issued: Sample.at(100), expiry: Sample.at(100 + lifetime), requestedSeconds: 3_607)
        == expected)
  }

  @Test func aContainerThatEndedInTheFutureIsRestarted() {
    let plan = PodWorker().plan(
      pod: Sample.pod(["containers": [["name": "c"]]]),
      observed: Sample.observed(Sample.exited("c", 1, finished: 1_000_000)), intent: .run,
      now: Sample.at(5))
    #expect(plan.steps == [.start(container: "c", attempt: 1)])
  }
}
