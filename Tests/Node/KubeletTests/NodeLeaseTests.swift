import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct NodeLeaseTests {
  let now = Timestamp(microseconds: 1_767_225_600_000_000)  // 2026-01-01T00:00:00Z

  /// They go with it.
  @Test func aNodeOwnsItsLeaseAndWhatItSaysOfItsDrivers() {
    for object in [
      NodeLease.patch("worker-1", nodeUID: "u", now: now),
      NodeDrivers.object("worker-1", nodeUID: "u"),
    ] {
      #expect(
        object.at("metadata", "ownerReferences")
          == [["apiVersion": "v1", "kind": "Node", "name": "worker-1", "uid": "u"]])
    }
  }

  /// Heartbeats come often: they say no more than they must.
  @Test func renewalsTellTheTimeAlone() {
    let lease = NodeLease.patch("worker-1", nodeUID: nil, now: now)
    #expect(lease["metadata"] == nil)
    #expect(lease.at("spec", "renewTime") == "2026-01-01T00:00:00.000000Z")
  }
}
