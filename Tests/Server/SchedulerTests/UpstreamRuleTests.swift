import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import Scheduler

/// Edge cases of kube-scheduler's filters and queueing hints.
@Suite struct UpstreamRuleTests {
  private static let required: String = "requiredDuringSchedulingIgnoredDuringExecution"
  private static let ports: String = "free ports"
  private static let disk: String = "no available disk"

  private static func port(_ list: String, _ fields: String = "", _ port: String = "") -> String {
    #"{"\#(list)":[{\#(fields)"ports":[{\#(port)"hostPort":80}]}]}"#
  }

  private static func volume(_ type: String, _ fields: String) -> String {
    #"{"volumes":[{"\#(type)":{\#(fields)}}]}"#
  }

  private static func term(_ kind: String, _ more: String = "") -> String {
    #"{"affinity":{"\#(kind)":{"\#(required)":[{\#(more)"topologyKey":"zone","#
      + #""labelSelector":{"matchLabels":{"app":"web"}}}]}}}"#
  }

  private static let spread: String =
    #"{"topologySpreadConstraints":[{"maxSkew":1,"topologyKey":"kubernetes.io/hostname","#
    + #""labelSelector":{"matchLabels":{"app":"web"}}}],"nodeSelector":{"zone":"z"}}"#

  /// Returns a pod with the label `app=web`.
  private static func web(_ name: String, _ spec: String = "{}", on node: String? = nil)
    -> JSONValue
  {
    var object = pod(name, on: node, labels: ["app": "web"])
    for (key, value) in json(spec).objectValue ?? [:] { object.set(value, at: "spec", key) }
    return object
  }

  private static let sidecar: String = port("initContainers", #""restartPolicy":"Always","#)
  private static let rbd: String = #""pool":"p","image":"i","monitors":"#

  /// The spec of a pod on the only node, that of a new pod, and a part of the decision's message.
  private static let pairs: [(String, String, String)] = [
    (sidecar, port("containers"), ports),
    (port("containers"), sidecar, ports),
    (port("initContainers"), port("containers"), "assigned"),
    (port("containers", "", #""protocol":"UDP","#), port("containers"), "assigned"),
    (port("containers", "", #""hostIP":"127.0.0.1","#), port("containers"), ports),
    (
      port("containers", "", #""hostIP":"127.0.0.1","#),
      port("containers", "", #""hostIP":"127.0.0.2","#), "assigned"
    ),
    (
      port("containers", "", #""hostIP":"fd00::1","#),
      port("containers", "", #""hostIP":"FD00:0::1","#), ports
    ),
    (
      port("containers", "", #""hostIP":"::","#),
      port("containers", "", #""hostIP":"fd00::1","#), ports
    ),
    (
      port("containers", "", #""hostIP":"::","#),
      port("containers", "", #""hostIP":"127.0.0.1","#), "assigned"
    ),
    (
      port("containers", "", #""hostIP":"::1","#),
      port("containers", "", #""hostIP":"fd00::1","#), "assigned"
    ),
    (volume("iscsi", #""iqn":"a""#), volume("iscsi", #""iqn":"a","readOnly":true"#), disk),
    (volume("iscsi", #""iqn":"a""#), volume("iscsi", #""iqn":"b""#), "assigned"),
    (volume("rbd", rbd + #"["a","b"]"#), volume("rbd", rbd + #"["b"]"#), disk),
    (volume("rbd", rbd + #"["a"]"#), volume("rbd", rbd + #"["b"]"#), "assigned"),
    (
      volume("gcePersistentDisk", #""pdName":"a","readOnly":true"#),
      volume("gcePersistentDisk", #""pdName":"a","readOnly":true"#), "assigned"
    ),
    (
      volume("awsElasticBlockStore", #""volumeID":"a","readOnly":true"#),
      volume("awsElasticBlockStore", #""volumeID":"a","readOnly":true"#), disk
    ),
    // The scheduler must not merge the keys again with the pod's current labels.
    (
      term("podAntiAffinity", #""mismatchLabelKeys":["app"],"#), "{}", "existing pods anti-affinity"
    ),
    ("{}", term("podAffinity", #""namespaces":["other"],"#), "pod affinity rules"),
    ("{}", term("podAntiAffinity", #""namespaceSelector":{},"#), "pod anti-affinity rules"),
    (
      "{}",
      #"{"affinity":{"nodeAffinity":{"\#(required)":{"nodeSelectorTerms":[{"matchFields":["#
        + #"{"key":"metadata.name","operator":"In","values":["a"]},"#
        + #"{"key":"metadata.name","operator":"In","values":["b"]}]}]}}}}"#,
      "pod affinity terms conflict"
    ),
  ]

  @Test(arguments: pairs) func secondPodOnANode(first: String, second: String, expected: String) {
    var cluster = ClusterSnapshot(
      nodes: [node("a", labels: ["zone": "z"])], pods: [Self.web("x", first, on: "a")])
    #expect(cluster.schedule(SchedulingPod(Self.web("p", second))).message.contains(expected))
  }

  /// The specs of a pod nominated for `a` and of a new pod, and the node of the new pod. `b` is
  /// smaller, and in another zone unless the new pod spreads.
  @Test(
    arguments: [
      ("{}", term("podAntiAffinity"), "b"), (term("podAntiAffinity"), "{}", "b"),
      ("{}", spread, "b"), (#"{"priority":-1}"#, term("podAntiAffinity"), "a"),
    ] as [(String, String, String)])
  func nominatedPodsCount(nominee: String, spec: String, expected: String) {
    let zone: JSONValue = spec == Self.spread ? "z" : "y"
    var cluster = ClusterSnapshot(nodes: [
      node("a", cpu: "64", labels: ["zone": "z"]), node("b", cpu: "1", labels: ["zone": zone]),
    ])
    cluster.nominate(SchedulingPod(Self.web("x", nominee)), on: "a")
    #expect(cluster.schedule(SchedulingPod(Self.web("p", spec))).node == expected)
  }

  @Test func theNominatedNodeIsTriedFirst() {
    var cluster = ClusterSnapshot(nodes: [node("a", cpu: "64"), node("b", cpu: "1")])
    cluster.nominate(SchedulingPod(pod("p")), on: "b")
    #expect(cluster.schedule(SchedulingPod(pod("p"))).node == "b")
  }

  enum Event: CaseIterable {
    case relabeled, terminating, nodeDeleted, namespaceRelabeled, resized, podLevelResized, replaced
  }

  /// A pod that fits nowhere is retried after the event that makes it fit, which causes its binding.
  @Test(arguments: Event.allCases) func eventsWakeWaitingPods(_ event: Event) {
    var state = SchedulerState()
    state.nodeChanged("a", node("a", labels: ["zone": "z"]))
    state.nodeChanged("b", node("b", pods: 0, labels: ["zone": "z"]))
    state.namespaceChanged("n", ["metadata": ["labels": ["team": "t"]]])
    var old = Self.web("x", on: event == .nodeDeleted ? "b" : "a")
    var waiting = Self.web("p", Self.term("podAntiAffinity"))
    switch event {
    case .terminating: waiting = Self.web("p", Self.spread)
    case .namespaceRelabeled:
      let selector = #""namespaceSelector":{"matchLabels":{"team":"t"}},"#
      waiting = Self.web("p", Self.term("podAntiAffinity", selector))
    case .resized:
      old["status"] = ["containerStatuses": [["name": "c", "allocatedResources": ["cpu": "3"]]]]
      waiting = pod("p", cpu: "2")
    case .podLevelResized:
      old.set(["requests": ["cpu": "1"]], at: "spec", "resources")
      old["status"] = ["allocatedResources": ["cpu": "3"]]
      waiting = pod("p", cpu: "2")
    case .relabeled, .nodeDeleted, .replaced: break
    }
    state.podChanged(nil, old, revision: 1, now: 0)
    state.podChanged(nil, waiting, revision: 2, now: 0)
    #expect(state.next(now: 0)?.message.hasPrefix("0/2 nodes") == true)
    #expect(state.next(now: 100) == nil)
    var new = old
    new["status"] = nil
    switch event {
    case .relabeled: new.set("other", at: "metadata", "labels", "app")
    case .terminating: new.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp")
    case .replaced: new["metadata"] = ["name": "x", "namespace": "n", "uid": "another"]
    case .nodeDeleted: state.nodeChanged("b", nil, revision: 7)
    case .namespaceRelabeled:
      state.namespaceChanged("n", ["metadata": ["labels": ["team": "u"]]], revision: 7)
    case .resized, .podLevelResized: break
    }
    state.podChanged(old, new, revision: 7, now: 200)
    let attempt = state.next(now: 200)
    #expect(attempt?.decision.node == "a" && attempt?.cause == 7)
  }

  @Test func theChangeOnTheChosenNodeIsTheCause() {
    var state = SchedulerState()
    let running = [pod("x", cpu: "3", on: "a"), pod("y", cpu: "1", on: "b")]
    for (name, cpu) in [("a", "4"), ("b", "1")] { state.nodeChanged(name, node(name, cpu: cpu)) }
    for pod in running + [pod("p", cpu: "3")] { state.podChanged(nil, pod, revision: 1, now: 0) }
    #expect(state.next(now: 0)?.cause == 1)
    state.podChanged(running[0], nil, revision: 5, now: 0)
    state.podChanged(running[1], nil, revision: 6, now: 0)
    #expect(state.next(now: 100)?.cause == 5)
  }

  /// The fields of a CSIStorageCapacity for node `b`, and a part of the message for a 1 Gi claim.
  @Test(arguments: [
    (#""capacity":"1Gi""#, "waiting for volumes on b"),
    (#""capacity":"900Mi""#, "2 node(s) did not have enough free storage"),
    (#""capacity":"9Gi","maximumVolumeSize":"1Mi""#, "enough free storage"),
  ])
  func provisioningNeedsCapacity(fields: String, expected: String) {
    var state = VolumeFilterTests.state(claim: VolumeFilterTests.claim("waits"))
    state.driverChanged("p", ["spec": ["storageCapacity": true]])
    let capacity = json(
      #"{\#(fields),"storageClassName":"waits","#
        + #""nodeTopology":{"matchLabels":{"kubernetes.io/hostname":"b"}}}"#)
    state.capacityChanged(ObjectKey(namespace: "n", name: "c"), capacity)
    let decision = state.cluster.schedule(SchedulingPod(VolumeFilterTests.claimant()))
    #expect(decision.message.contains(expected))
  }

  @Test func aClaimNamedTwiceNeedsOneVolume() {
    var volume = VolumeFilterTests.volume("v", on: "b")
    volume.set("manual", at: "spec", "storageClassName")
    var state = VolumeFilterTests.state(claim: VolumeFilterTests.claim("manual"), volumes: [volume])
    let mount: JSONValue = ["persistentVolumeClaim": ["claimName": "data"]]
    let twice = SchedulingPod(pod("p", spec: ["volumes": [mount, mount]]))
    #expect(state.cluster.schedule(twice).node == "b")
  }

  @Test func preemptionPrefersTheYoungestVictimAndLeavesACordonedNode() {
    var state = SchedulerState()
    var victims: [JSONValue] = []
    for (name, start) in [("a", "2026-01-01T00:00:00Z"), ("b", "2026-02-01T00:00:00Z")] {
      state.nodeChanged(name, node(name))
      var victim = pod("on-\(name)", cpu: "4", on: name)
      victim["status"] = ["startTime": .string(start)]
      state.podChanged(nil, victim, revision: 1, now: 0)
      victims.append(victim)
    }
    state.podChanged(nil, pod("p", cpu: "4", spec: ["priority": 9]), revision: 2, now: 0)
    #expect(state.next(now: 0)?.preemption?.node == "b")
    var leaving = victims[1]
    leaving.set("2026-03-01T00:00:00Z", at: "metadata", "deletionTimestamp")
    state.podChanged(victims[1], leaving, revision: 3, now: 0)
    state.nodeChanged("b", node("b", unschedulable: true))
    #expect(state.next(now: 1_000)?.preemption?.node == "a")
  }
}
