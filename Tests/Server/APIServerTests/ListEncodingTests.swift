import JSONDocument
import Keyspace
import KubernetesSchema
import NIOCore
import Testing
import YAMLDocument

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

@Suite struct ListEncodingTests {
  private static let partial: String = ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
  private static let table: String = ";as=Table;g=meta.k8s.io;v=v1"

  private static func entry(_ number: Int) -> Entry {
    Entry(
      key: Key("k\(number)"), value: Array(repeating: UInt8(number), count: 1_000),
      createRevision: 1, modRevision: 1)
  }

  @Test func streamedListsEqualTheEncodingOfTheWholeDocument() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      for number in 0..<70 {
        let data: JSONValue = ["a": .string(String(repeating: "é <\n", count: 600)), "z": "x\n\n"]
        let map = ObjectTests.configMap("m\(number)", labels: ["n": "\(number % 2)"], data: data)
        try #require(await admin.send(.POST, ObjectTests.path, map).status == 201)
      }
      for query in ["", "?labelSelector=n%3D1", "?labelSelector=n%3D2", "?limit=33", ""] {
        // Each round sees another version of a cached object.
        _ = try await admin.send(
          .PATCH, ObjectTests.path + "/m1", ["metadata": ["annotations": ["q": .string(query)]]],
          contentType: "application/merge-patch+json")
        func get(_ accept: String) async throws -> TestResponse {
          try await admin.with("Accept", accept).get(ObjectTests.path + query)
        }
        let list = try await get("application/json").json
        let items = try #require(list["items"]?.arrayValue)
        let protobuf = try await get(Representation.protobufType).body
        var expected = list
        expected["metadata"] = try ProtobufDecoder.decode(protobuf)["metadata"]
        #expect(try ProtobufEncoder().encode(expected) == protobuf)

        let yaml = try await get("application/yaml").body
        expected["metadata"] = try YAMLReader.readVerbatim(yaml).value["metadata"]
        #expect(YAMLText.bytes(of: expected) == yaml)

        let metadata = try await get("application/json" + Self.partial).json
        let partials = metadata["items"]?.arrayValue ?? []
        #expect(partials.map { $0["metadata"] } == items.map { $0["metadata"] })
        let whole = try #require(try ProtobufEncoder().encode(metadata))
        // The head has the revision, which a background write can change.
        let tail = max(4, whole.count - 300)
        let streamed = try await get(Representation.protobufType + Self.partial).body
        #expect(streamed.suffix(tail) == whole.suffix(tail))

        let rows = try await get("application/json" + Self.table).json["rows"]?.arrayValue
        #expect(rows?.compactMap { $0["object"] } == partials)
      }
    }
  }

  @Test func aListEncodesOneChunkAtATimeAndBreaksAfterAnError() {
    let written = LockedValue(0)
    let layout = ListLayout.json([:], itemsKey: "items") { _, output in
      guard written.get() < 100 else { throw CancellationError() }
      written.set(written.get() + 1)
      output.writeString("1")
    }
    let items = ListCursor((0..<200).map { StoredObject(listing: Self.entry($0)) })
    let body = layout.body(items, share: ListPieces().begin())
    #expect(body.next() != nil && (1...65).contains(written.get()))
    #expect(Array(AnyIterator(body.next)).last == ByteBuffer(bytes: [0]))
  }

  @Test func theCacheIsBoundedAndDropsUnusedItems() {
    let (cache, entries) = (ProtobufCache(capacity: 5_000), (0..<10).map(Self.entry))
    func misses(_ entries: some Sequence<Entry>) -> Int {
      var count = 0
      for entry in entries {
        let item = cache.item(entry, isMetadata: false) { () -> [UInt8] in
          count += 1
          return [entry.value[0]]
        }
        #expect(item == [entry.value[0]])
      }
      return count
    }
    #expect([misses(entries), misses(entries)] == [10, 6])
    var restored = entries[0]
    restored.value = entries[9].value
    #expect(misses([restored]) == 1)
    cache.expire()
    #expect(misses(entries.prefix(1)) == 0)
    cache.expire()
    #expect(misses(entries.prefix(4)) == 3)
    for _ in 0..<2 { cache.expire() }
    #expect(cache.size == 0)
  }

  @Test func aCancelledLoopEndsAtItsNextSlice() async {
    let task = Task {
      var slice = TimeSlice()
      while true { if slice.isOver(afterBytes: 1_000) { try await slice.yield() } }
    }
    task.cancel()
    await #expect(throws: (any Error).self) { try await task.value }
  }
}
