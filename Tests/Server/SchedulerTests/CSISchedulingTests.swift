import JSONDocument
import KubernetesCore
import Testing

@testable import Scheduler

/// Volume limits, topology and storage capacity on the nodes `a` and `b`, with the driver `p`.
@Suite struct CSISchedulingTests {
  private typealias Fixtures = VolumeFilterTests
  private static let full: String = "node(s) exceed max volume count"

  private static func limit(_ state: inout SchedulerState, a: Int64, b: Int64) {
    for (node, count) in ["a": a, "b": b] {
      state.volumeLimitsChanged(
        node, ["spec": ["drivers": [["name": "p", "allocatable": ["count": .int(count)]]]]])
    }
  }

  private static func volume(_ name: String) -> JSONValue {
    [
      "metadata": ["name": .string(name)],
      "spec": ["csi": ["driver": "p", "volumeHandle": .string(name)]],
    ]
  }

  private static func attachment(of volume: String, attacher: String = "p") -> JSONValue {
    [
      "metadata": ["name": .string(volume)],
      "spec": [
        "attacher": .string(attacher), "nodeName": "a",
        "source": ["persistentVolumeName": .string(volume)],
      ],
    ]
  }

  private static func selector(_ labels: JSONValue) -> LabelSelector {
    LabelSelector(object: ["matchLabels": labels])
  }

  @Test func anAttachmentHoldsItsSlotUntilItIsDetached() {
    var state = Fixtures.state(
      claim: Fixtures.claim("waits", volume: "x", phase: "Bound"),
      volumes: [Self.volume("x"), Self.volume("y")], pods: [Fixtures.claimant()])
    Self.limit(&state, a: 1, b: 0)
    state.attachmentChanged(nil, Self.attachment(of: "y"))
    #expect(state.next(now: 0)?.message.contains("2 " + Self.full) == true)
    #expect(state.next(now: 100) == nil)
    state.attachmentChanged(Self.attachment(of: "y"), nil, revision: 7)
    let attempt = state.next(now: 200)
    #expect(attempt?.decision.node == "a" && attempt?.cause == 7)
  }

  @Test(arguments: [("x", "p"), ("y", "other"), ("missing", "p")])
  func anAttachmentThatTakesNoFurtherSlot(volume: String, attacher: String) {
    var state = Fixtures.state(
      claim: Fixtures.claim("waits", volume: "x", phase: "Bound"),
      volumes: [Self.volume("x"), Self.volume("y")], pods: [Fixtures.claimant()])
    Self.limit(&state, a: 1, b: 0)
    state.attachmentChanged(nil, Self.attachment(of: volume, attacher: attacher))
    #expect(state.next(now: 0)?.decision.node == "a")
  }

  @Test func aClaimThatIsBeingProvisionedHoldsASlot() {
    var state = Fixtures.state(claim: Fixtures.claim("waits"), pods: [Fixtures.claimant()])
    Self.limit(&state, a: 1, b: 0)
    #expect(state.next(now: 0)?.decision.message == "waiting for volumes on a")
    var other = Fixtures.claim("waits")
    other.meta.name = "other"
    state.claimChanged(other.key, other)
    let mount: JSONValue = ["name": "v", "persistentVolumeClaim": ["claimName": "other"]]
    state.podChanged(nil, pod("q", spec: ["volumes": [mount]]), revision: 2, now: 0)
    #expect(state.next(now: 0)?.message.contains("2 " + Self.full) == true)
    Self.limit(&state, a: 1, b: 1)
    #expect(state.next(now: 100)?.decision.message == "waiting for volumes on b")
  }

  @Test(arguments: [
    (#"[{"matchLabelExpressions":[{"key":"kubernetes.io/hostname","values":["b"]}]}]"#, "on b"),
    (#"[{},{"matchLabelExpressions":[{"key":"kubernetes.io/hostname","values":["b"]}]}]"#, "on b"),
    (#"[{"matchLabelExpressions":[{"key":"rack","values":["1"]}]}]"#, "2 node(s) didn't find"),
    (#"[{}]"#, "2 node(s) didn't find"),
  ])
  func provisioningStaysInTheAllowedTopologies(terms: String, expected: String) {
    var state = Fixtures.state(claim: Fixtures.claim("waits"), pods: [Fixtures.claimant()])
    var storageClass = Fixtures.storageClass("waits", "WaitForFirstConsumer")
    storageClass["allowedTopologies"] = json(terms)
    state.classChanged("waits", storageClass)
    #expect(state.next(now: 0)?.decision.message.contains(expected) == true)
  }

  /// A provisioner removes `selected-node` when the node turns out to be full.
  @Test func aPodFollowsTheCapacityAfterAFailedProvisioning() {
    var state = Fixtures.state(claim: Fixtures.claim("waits"), pods: [Fixtures.claimant()])
    func publish(_ node: String) {
      state.capacityChanged(
        ObjectKey(namespace: "n", name: "c"),
        [
          "capacity": "1Gi", "storageClassName": "waits",
          "nodeTopology": ["matchLabels": ["kubernetes.io/hostname": .string(node)]],
        ])
    }
    state.driverChanged("p", ["spec": ["storageCapacity": true]])
    #expect(state.next(now: 0)?.message.contains("enough free storage") == true)
    publish("a")
    #expect(state.next(now: 100)?.decision.message == "waiting for volumes on a")
    // The claim's own volume uses up the capacity, which does not move the pod.
    publish("b")
    state.claimChanged(Fixtures.claim("waits").key, Fixtures.claim("waits", node: "a"))
    #expect(state.next(now: 200)?.decision.message == "waiting for volumes on a")
    state.claimChanged(Fixtures.claim("waits").key, Fixtures.claim("waits"))
    #expect(state.next(now: 300)?.decision.message == "waiting for volumes on b")
  }

  @Test func aSelectorSetIsTheUnionOfItsSelectors() {
    let selectors = [
      Self.selector(["zone": "1", "host": "a"]), Self.selector(["zone": "1", "host": "b"]),
      Self.selector(["host": "c"]), .nothing,
      LabelSelector(object: ["matchExpressions": [["key": "rack", "operator": "Exists"]]]),
    ]
    let labels: [JSONObject] = [
      [:], ["zone": "1"], ["zone": "1", "host": "b"], ["zone": "2", "host": "a"], ["host": "c"],
      ["rack": ""],
    ]
    #expect(
      labels.map(NodeSelectorSet(selectors).matches) == [false, false, true, false, true, true])
    #expect(NodeSelectorSet([.everything]).matches([:]))
  }

  @Test func candidatesFollowTheClaimReference() {
    var storage = StorageSnapshot()
    let claim = ClaimFacts(Fixtures.claim("waits"))
    for (name, expected) in [(nil, 1), ("other", 0), ("data", 1)] as [(JSONValue?, Int)] {
      _ = storage.setVolume(
        "v", Fixtures.volume("v", on: "a", claim: name.map { ["namespace": "n", "name": $0] }))
      #expect(storage.candidates(for: claim).count == expected)
    }
    _ = storage.setVolume("v", nil)
    #expect(storage.candidates(for: claim).isEmpty)
  }
}
