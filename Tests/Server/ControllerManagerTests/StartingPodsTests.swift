import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct StartingPodsTests {
  private static let owner: ObjectKey = ObjectKey(namespace: "n", name: "rs")

  private func pod(_ name: String, isReady: Bool = false) -> JSONValue {
    let reference: JSONValue = [
      "apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "rs", "uid": "rs", "controller": true,
    ]
    let condition: JSONValue = ["type": "Ready", "status": isReady ? "True" : "False"]
    let metadata: JSONValue = [
      "namespace": "n", "name": .string(name), "uid": .string(name), "ownerReferences": [reference],
    ]
    return ["metadata": metadata, "status": ["conditions": [condition]]]
  }

  private func observe(
    _ old: JSONValue?, _ new: JSONValue?, in pods: inout StartingPods, isSettled: Bool = true
  ) -> StartingPods.Urgency {
    let kind = PodOwnerKind.replicaSet
    let delta = InformerDelta(key: (new ?? old ?? [:]).key, old: old, new: new, revision: 1)
    return pods.observe(
      delta, from: kind.owner(of: old), to: kind.owner(of: new), isSettled: isSettled)
  }

  @Test func onlyTheLastCreationAndTheLastReadyPodAreImmediate() {
    var pods = StartingPods()
    var bound = pod("a")
    bound["spec"] = ["nodeName": "node"]
    let urgencies: [StartingPods.Urgency] = [
      observe(nil, pod("a"), in: &pods, isSettled: false),
      observe(nil, pod("b"), in: &pods),
      observe(pod("a"), bound, in: &pods),
      observe(bound, pod("a", isReady: true), in: &pods),
      observe(pod("b"), pod("b", isReady: true), in: &pods),
    ]
    #expect(urgencies == [.gathered, .immediate, .gathered, .gathered, .immediate])
    #expect(!pods.contains(podOf: Self.owner))
  }

  @Test func aLossIsImmediateWhileOtherPodsStart() {
    let ready = pod("a", isReady: true)
    var (failed, deleted, relabeled, released) = (ready, ready, ready, ready)
    failed.set("Failed", at: "status", "phase")
    deleted.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp")
    relabeled.set(["app": "other"], at: "metadata", "labels")
    released.set(nil, at: "metadata", "ownerReferences")
    let versions: [JSONValue?] = [nil, pod("a"), failed, deleted, relabeled, released]
    for new in versions {
      var pods = StartingPods()
      _ = observe(nil, pod("b"), in: &pods)
      let urgency = observe(ready, new, in: &pods, isSettled: false)
      #expect(urgency == .immediate)
    }
  }

  @Test func aDeletedPodIsForgotten() {
    var pods = StartingPods()
    _ = observe(nil, pod("a"), in: &pods)
    #expect(pods.contains(podOf: Self.owner))
    _ = observe(pod("a"), nil, in: &pods)
    #expect(!pods.contains(podOf: Self.owner))
  }
}
