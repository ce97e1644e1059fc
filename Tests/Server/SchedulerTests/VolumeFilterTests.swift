import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import Scheduler

/// Where claims let their pods go. The messages are upstream's.
@Suite struct VolumeFilterTests {
  static func claimant(_ volume: JSONValue = ["persistentVolumeClaim": ["claimName": "data"]])
    -> JSONValue
  {
    var volume = volume
    volume["name"] = "v"
    return pod("p", spec: ["volumes": [volume]])
  }

  static func claim(
    _ storageClass: String, volume: String? = nil, node: String? = nil,
    modes: JSONValue = ["ReadWriteOnce"], phase: String = "Pending"
  ) -> JSONValue {
    var annotations: JSONValue = [:]
    annotations["volume.kubernetes.io/selected-node"] = node.map { .string($0) }
    if volume != nil { annotations["pv.kubernetes.io/bind-completed"] = "yes" }
    var spec: JSONValue = [
      "storageClassName": .string(storageClass), "accessModes": modes,
      "resources": ["requests": ["storage": "1Gi"]],
    ]
    spec["volumeName"] = volume.map { .string($0) }
    return [
      "metadata": ["name": "data", "namespace": "n", "uid": "c", "annotations": annotations],
      "spec": spec, "status": ["phase": .string(phase)],
    ]
  }

  static func volume(_ name: String, on node: String, claim: JSONValue? = nil) -> JSONValue {
    var spec: JSONValue = [
      "storageClassName": "waits", "accessModes": ["ReadWriteOnce"], "capacity": ["storage": "1Gi"],
      "nodeAffinity": [
        "required": [
          "nodeSelectorTerms": [
            [
              "matchExpressions": [
                ["key": "kubernetes.io/hostname", "operator": "In", "values": [.string(node)]]
              ]
            ]
          ]
        ]
      ],
    ]
    spec["claimRef"] = claim
    return [
      "metadata": ["name": .string(name)], "spec": spec, "status": ["phase": "Available"],
    ]
  }

  static func storageClass(_ name: String, _ mode: String, provisioner: String = "p") -> JSONValue {
    [
      "metadata": ["name": .string(name)], "volumeBindingMode": .string(mode),
      "provisioner": .string(provisioner),
    ]
  }

  static func state(claim: JSONValue?, volumes: [JSONValue] = [], pods: [JSONValue] = [])
    -> SchedulerState
  {
    var state = SchedulerState()
    for name in ["a", "b"] { state.nodeChanged(name, node(name)) }
    state.classChanged("now", storageClass("now", "Immediate"))
    state.classChanged("waits", storageClass("waits", "WaitForFirstConsumer"))
    state.classChanged(
      "manual",
      storageClass("manual", "WaitForFirstConsumer", provisioner: "kubernetes.io/no-provisioner"))
    if let claim { state.claimChanged(claim.key, claim) }
    for volume in volumes { state.volumeChanged(volume.meta.name, volume) }
    for pod in pods { state.podChanged(nil, pod, revision: 1, now: 0) }
    return state
  }

  struct Case: Sendable, CustomTestStringConvertible {
    var name: String
    var claim: JSONValue?
    var volumes: [JSONValue] = []
    var pod = VolumeFilterTests.claimant()
    var others: [JSONValue] = []
    var message: String
    var testDescription: String { name }
  }

  static let cases: [Case] = [
    Case(
      name: "no claim",
      message: "0/2 nodes are available: persistentvolumeclaim \"data\" not found."),
    Case(
      name: "no claim of its own yet", pod: claimant(["ephemeral": [:]]),
      message: "0/2 nodes are available: waiting for ephemeral volume controller to create the "
        + "persistentvolumeclaim \"p-v\"."),
    Case(
      name: "immediate", claim: claim("now"),
      message: "0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims."),
    Case(
      name: "lost", claim: claim("now", volume: "x", phase: "Lost"),
      message: "0/2 nodes are available: persistentvolumeclaim \"data\" bound to non-existent "
        + "persistentvolume \"x\"."),
    Case(
      name: "the volume is gone", claim: claim("waits", volume: "x", phase: "Bound"),
      message: "0/2 nodes are available: persistentvolume \"x\" not found."),
    Case(
      name: "data elsewhere", claim: claim("waits", volume: "x", phase: "Bound"),
      volumes: [volume("x", on: "gone")],
      message: "0/2 nodes are available: 2 node(s) didn't match PersistentVolume's node affinity."),
    Case(
      name: "nothing to bind", claim: claim("manual"),
      message: "0/2 nodes are available: 2 node(s) didn't find available persistent volumes to "
        + "bind."),
    Case(
      name: "for one pod only",
      claim: claim("waits", volume: "x", modes: ["ReadWriteOncePod"], phase: "Bound"),
      volumes: [volume("x", on: "a")],
      others: [
        {
          var other = pod("q", on: "a")
          other.set(claimant().at("spec", "volumes"), at: "spec", "volumes")
          return other
        }()
      ],
      message: "0/2 nodes are available: 2 node(s) unavailable due to PersistentVolumeClaim with "
        + "ReadWriteOncePod access mode already in-use by another pod."),
  ]

  private static func attached(_ name: String, labels: JSONValue = [:]) -> JSONValue {
    [
      "metadata": ["name": .string(name), "labels": labels],
      "spec": ["csi": ["driver": "d", "volumeHandle": .string(name)]], "status": ["phase": "Bound"],
    ]
  }

  @Test func aNodeHasRoomForSoManyVolumes() {
    var state = Self.state(
      claim: Self.claim("waits", volume: "x", phase: "Bound"),
      volumes: [Self.attached("x"), Self.attached("y")])
    var other = Self.claim("waits", volume: "y", phase: "Bound")
    other.set("other", at: "metadata", "name")
    state.claimChanged(other.key, other)
    var neighbour = pod("q", on: "a")
    neighbour.set(
      [["name": "v", "persistentVolumeClaim": ["claimName": "other"]]], at: "spec", "volumes")
    state.podChanged(nil, neighbour, revision: 1, now: 0)
    func limit(_ node: String, _ count: Int64) {
      state.volumeLimitsChanged(
        node, ["spec": ["drivers": [["name": "d", "allocatable": ["count": .int(count)]]]]])
    }
    limit("a", 1)
    limit("b", 0)
    state.podChanged(nil, Self.claimant(), revision: 2, now: 0)
    let message = state.next(now: 0)?.message ?? ""
    #expect(message.hasPrefix("0/2 nodes are available: 2 node(s) exceed max volume count. "))
    limit("a", 2)
    #expect(state.next(now: 10_000)?.decision == .place(node: "a"))
  }

  @Test func volumesAreReachedInTheirZones() {
    let zone = "topology.kubernetes.io/zone"
    var state = Self.state(
      claim: Self.claim("waits", volume: "x", phase: "Bound"),
      volumes: [Self.attached("x", labels: [zone: "u__v"])])
    for name in ["a", "b"] { state.nodeChanged(name, node(name, labels: [zone: "w"])) }
    state.podChanged(nil, Self.claimant(), revision: 1, now: 0)
    let message = state.next(now: 0)?.message ?? ""
    #expect(
      message.hasPrefix("0/2 nodes are available: 2 node(s) had no available volume zone. "))
    state.nodeChanged("b", node("b", labels: [zone: "v"]))
    #expect(state.next(now: 10_000)?.decision == .place(node: "b"))
  }

  @Test(arguments: cases) func messages(_ example: Case) {
    var state = Self.state(
      claim: example.claim, volumes: example.volumes, pods: example.others + [example.pod])
    #expect(state.next(now: 0)?.decision.message == example.message)
  }

  @Test(arguments: [(1, ["q"]), (10, nil)] as [(Int64, [String]?)])
  func aClaimForOnePodGoesToTheMoreImportant(_ priority: Int64, _ victims: [String]?) {
    var holder = pod("q", on: "a")
    holder.set(Self.claimant().at("spec", "volumes"), at: "spec", "volumes")
    holder.set(.int(priority), at: "spec", "priority")
    var other = pod("r", on: "a")
    other.set(0, at: "spec", "priority")
    var wanting = Self.claimant()
    wanting.set(10, at: "spec", "priority")
    var state = Self.state(
      claim: Self.claim("waits", volume: "x", modes: ["ReadWriteOncePod"], phase: "Bound"),
      volumes: [Self.volume("x", on: "a")], pods: [holder, other, wanting])
    #expect(state.next(now: 0)?.preemption?.victims.map(\.key.name) == victims)
  }

  @Test func aPodGoesWhereItsDataIs() {
    for node in ["a", "b"] {
      var state = Self.state(
        claim: Self.claim("waits", volume: "x", phase: "Bound"),
        volumes: [Self.volume("x", on: node)], pods: [Self.claimant()])
      #expect(state.next(now: 0)?.decision == .place(node: node))
    }
  }

  @Test func aVolumeMayBeSeenAfterItsClaim() {
    var state = Self.state(
      claim: Self.claim("waits", volume: "x", phase: "Bound"), pods: [Self.claimant()])
    #expect(
      state.next(now: 0)?.decision
        == .blocked(nodes: 2, reason: "persistentvolume \"x\" not found"))
    #expect(state.next(now: 30) == nil)
    let reference: JSONValue = ["namespace": "n", "name": "data", "uid": "c"]
    state.volumeChanged("x", Self.volume("x", on: "b", claim: reference))
    #expect(state.next(now: 60)?.decision == .place(node: "b"))
  }

  @Test func whatCouldNotBeWrittenIsNotTriedAgainAtOnce() throws {
    var state = Self.state(claim: Self.claim("waits"), pods: [Self.claimant()])
    let next = state.next(now: 0)
    state.volumesFailed(try #require(next), now: 0)
    #expect(state.next(now: 500) == nil)
    #expect(state.next(now: 1_000) != nil)
  }

  @Test func aPodChoosesTheNodeOfItsVolume() {
    var state = Self.state(claim: Self.claim("waits"), pods: [Self.claimant()])
    let key = ObjectKey(namespace: "n", name: "data")
    #expect(
      state.next(now: 0)?.decision
        == .awaitVolumes(node: "a", steps: [VolumeStep(claim: key, target: .node("a"))]))
    // An event from before the choice was written changes nothing about it.
    state.claimChanged(key, Self.claim("waits"))
    #expect(state.next(now: 100)?.decision == .awaitVolumes(node: "a", steps: []))
    state.claimChanged(key, Self.claim("waits", node: "a"))
    #expect(state.next(now: 200)?.decision == .awaitVolumes(node: "a", steps: []))
    // Nothing but the claim brings it back.
    state.nodeChanged("c", node("c"))
    #expect(state.next(now: 300) == nil)
    state.volumeChanged("x", Self.volume("x", on: "a"))
    state.claimChanged(key, Self.claim("waits", volume: "x", node: "a", phase: "Bound"))
    #expect(state.next(now: 400)?.decision == .place(node: "a"))
  }

  @Test func aVolumeThatIsThereComesFirst() {
    var state = Self.state(
      claim: Self.claim("waits"), volumes: [Self.volume("x", on: "b")], pods: [Self.claimant()])
    // Node a could have a new one; on b there is one.
    let decision = state.next(now: 0)?.decision
    guard case .awaitVolumes(let node, let steps) = decision else {
      Issue.record("\(String(describing: decision))")
      return
    }
    #expect(steps.map(\.target) == [node == "b" ? .volume("x") : .node("a")])
  }
}
