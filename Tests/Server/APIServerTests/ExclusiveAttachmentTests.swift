import JSONDocument
import Keyspace
import KubernetesCore
import Testing

@testable import APIRegistry
@testable import APIServer

/// The lock that keeps a single-node volume from having two VolumeAttachments.
@Suite struct ExclusiveAttachmentTests {
  private static let path: String = "/apis/storage.k8s.io/v1/volumeattachments"
  /// The stored form for the volume of `attach`.
  private static let lock: Key = Key(
    "allocations/volumes/U9rBQ2ss2YFR7DXLqfWgYeuTb1AQUgit_YrXXA9852c")

  private static func attach(_ node: String, isExclusive: Bool = true, _ server: TestServer)
    async throws -> TestResponse
  {
    var attachment = StorageV1.VolumeAttachment([
      "apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment",
      "metadata": [
        "name": .string(node), "annotations": ["taffrail.dev/volume": "kubernetes.io/csi/d^h"],
      ],
      "spec": [
        "attacher": "d", "nodeName": .string(node), "source": ["persistentVolumeName": "v"],
      ],
    ])
    if isExclusive { attachment.metadata.annotations["taffrail.dev/exclusive"] = "true" }
    return try await server.admin.send(.POST, path, attachment.json)
  }

  @Test func oneOfConcurrentCreatesSucceeds() async throws {
    try await TestServer.run { server in
      let statuses = try await withThrowingTaskGroup(of: Int.self) { group in
        for index in 0..<8 {
          group.addTask { Int(try await Self.attach("n\(index)", server).status) }
        }
        return try await group.reduce(into: []) { $0.append($1) }
      }
      #expect(statuses.sorted() == [201] + Array(repeating: 409, count: 7))
      #expect(try await Self.attach("shared", isExclusive: false, server).status == 201)
    }
  }

  @Test func theLockHoldsOnAStaleReplicaAndUntilTheRemoval() async throws {
    let kept = LockedBox<LaggingStore?>(nil)
    try await TestServer.run(
      store: { replica in
        let store = LaggingStore(replica)
        kept.value = store
        return store
      },
      body: { server in
        let store = try #require(kept.value)
        store.hold()
        #expect(try await Self.attach("a", server).status == 201)
        #expect(try await Self.attach("b", server).status == 409)
        var first = try await server.admin.get(Self.path + "/a").json
        #expect(store.current().get(Self.lock)?.value == Array("a".utf8))
        #expect(try await Self.attach("a", server).json["reason"] == "AlreadyExists")

        first.set(nil, at: "metadata", "annotations")
        first.meta.finalizers = ["example.com/attacher"]
        first = try await server.admin.send(.PUT, Self.path + "/a", first).json
        #expect(first.meta.annotation("taffrail.dev/exclusive") == "true")
        _ = try await server.admin.send(.DELETE, Self.path + "/a", nil)
        #expect(try await Self.attach("b", server).message.contains("VolumeAttachment a;"))

        first = try await server.admin.get(Self.path + "/a").json
        first.meta.finalizers = []
        #expect(try await server.admin.send(.PUT, Self.path + "/a", first).status == 200)
        #expect(store.current().get(Self.lock) == nil)

        // An earlier build leaves the lock behind.
        _ = try await store.commit(
          Transaction(
            mutations: [.put(key: Self.lock, value: Array("a".utf8), revisionOffset: nil)],
            provenance: Provenance(user: "test", verb: "create"), timeMilliseconds: 0))
        #expect(try await Self.attach("b", server).status == 201)
      })
  }
}
