import ControlPlane
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import ControllerFixtures
@testable import ControllerManager

/// The controller on a real server, under its own role. The test is the attacher and the kubelet.
@Suite struct AttachDetachControllerTests {
  private typealias Fixtures = AttachmentFixtures

  private struct Cluster {
    let client: InProcessClient

    func create(_ resource: GroupVersionResource, _ object: some JSONView) async throws {
      let namespace = object.json.meta.namespace
      _ = try await client.create(
        resource, namespace: namespace.isEmpty ? nil : namespace, object: object.json)
    }

    func patch(_ resource: GroupVersionResource, _ name: String, _ patch: JSONValue) async throws {
      _ = try await client.patch(
        resource, namespace: nil, name: name, patch: patch, type: .merge,
        subresource: patch["status"] == nil ? nil : "status")
    }

    func expectAttachments(on nodes: [String]) async throws {
      try await eventuallyObserved("attachments on \(nodes)") {
        let list = try await client.list(.volumeAttachments, namespace: nil, options: .init())
        let found = list.items.map(StorageV1.VolumeAttachment.init).map {
          $0.spec.nodeName + ($0.metadata.isBeingDeleted ? " (detaching)" : "")
        }
        return (found == nodes, "\(found)")
      }
    }

    func reported(on node: String) async throws -> [String] {
      CoreV1.Node(try await client.get(.nodes, namespace: nil, name: node)).status.volumesAttached
        .map(\.name)
    }

    func expectEvent(_ pod: String, _ reason: String, _ text: String) async throws {
      try await eventuallyObserved("\(reason) of \(pod)") {
        let events = try await client.list(.events, namespace: "default", options: .init()).items
        let isFound = events.contains {
          $0.at("involvedObject", "name") == .string(pod) && $0["reason"] == .string(reason)
            && $0["message"]?.stringValue?.contains(text) == true
        }
        return (isFound, "\(events.map { $0["message"] })")
      }
    }

    func removePod(_ name: String) async throws {
      try await client.delete(
        .pods, namespace: "default", name: name, options: DeleteOptions(gracePeriodSeconds: 0))
    }
  }

  /// Starts with the pod `p`, whose claim, volume and node `a` are created after it.
  private static func run(_ body: (Cluster, any EventStore) async throws -> Void) async throws {
    try await Fixtures.withServer(reconcilers: ["attachdetach", "persistentvolume-binder"]) {
      let cluster = Cluster(client: $0)
      try await cluster.create(.pods, Fixtures.pod("p", on: "a"))
      try await cluster.create(.persistentVolumeClaims, Fixtures.claim())
      try await cluster.create(.persistentVolumes, Fixtures.persistentVolume())
      for name in ["b", "a"] { try await cluster.create(.nodes, Fixtures.node(name)) }
      try await cluster.expectAttachments(on: ["a"])
      try await body(cluster, $1.api.registry.store)
    }
  }

  @Test(arguments: [false, true]) func aVolumeFollowsItsPod(isNodeLost: Bool) async throws {
    try await Self.run { cluster, store in
      let (first, name) = (Fixtures.volume.attachmentName(on: "a"), Fixtures.volume.uniqueName)
      try await cluster.patch(
        .volumeAttachments, first, ["metadata": ["finalizers": ["example.com/attacher"]]])
      try await cluster.patch(
        .volumeAttachments, first, ["status": ["attachError": ["message": "no such disk"]]])
      try await cluster.expectEvent("p", "FailedAttachVolume", "no such disk")
      try await cluster.patch(.nodes, "a", ["status": ["volumesInUse": [.string(name)]]])
      try await cluster.patch(
        .volumeAttachments, first, ["status": ["attached": true, "attachError": .null]])
      try await cluster.expectEvent("p", "SuccessfulAttachVolume", "\"data\"")
      #expect(try await cluster.reported(on: "a") == [name])

      try await cluster.create(.pods, Fixtures.pod("q", on: "b"))
      try await cluster.expectEvent("q", "FailedAttachVolume", "already used by pod(s) p")
      try await cluster.removePod("p")
      try await cluster.expectEvent("q", "FailedAttachVolume", "exclusively attached")
      try await cluster.expectAttachments(on: ["a"])
      let taints = Fixtures.node("a", isOutOfService: true).spec.json
      try await cluster.patch(
        .nodes, "a", isNodeLost ? ["spec": taints] : ["status": ["volumesInUse": .null]])
      try await cluster.expectAttachments(on: ["a (detaching)"])
      #expect(try await cluster.reported(on: "a") == [])

      try await cluster.patch(.volumeAttachments, first, ["metadata": ["finalizers": .null]])
      try await cluster.expectAttachments(on: ["b"])
      try await cluster.removePod("q")
      try await cluster.expectAttachments(on: [])
      #expect(store.current().entries(prefix: Key("allocations/volumes/")).isEmpty)
    }
  }

  @Test func aDriverWithoutAttachGetsNoAttachments() async throws {
    try await Self.run { cluster, _ in
      var driver = StorageV1.CSIDriver(["apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver"])
      driver.metadata.name = Fixtures.volume.driver
      driver.spec.attachRequired = false
      try await cluster.create(.csiDrivers, driver)
      try await cluster.expectAttachments(on: [])
      try await cluster.client.delete(
        .csiDrivers, namespace: nil, name: driver.metadata.name, options: .init())
      try await cluster.expectAttachments(on: ["a"])
    }
  }

  @Test func anAttachmentIsRemovedAfterItsPersistentVolume() async throws {
    try await Self.run { cluster, _ in
      try await cluster.client.delete(
        .persistentVolumes, namespace: nil, name: "data", options: .init())
      try await cluster.patch(.persistentVolumes, "data", ["metadata": ["finalizers": .null]])
      try await cluster.expectAttachments(on: [])
    }
  }
}
