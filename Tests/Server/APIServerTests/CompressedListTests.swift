import JSONDocument
import Keyspace
import KubernetesCore
import NIOCore
import Outbound
import Synchronization
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct CompressedListTests {
  private static func entry(_ number: Int, version: Int = 0) -> Entry {
    let text = String(repeating: "\(1_000 + number)\(version)", count: 1_000)
    return Entry(
      key: Key("pods/\(number)"), value: Array(text.utf8), createRevision: Revision(number),
      modRevision: 1)
  }

  private static func inflated(
    _ entries: [Entry], _ cache: SegmentCache?, write: @escaping ListLayout.ItemWriter
  ) throws -> [UInt8]? {
    let body = CompressedList(
      ListCursor(entries.map { StoredObject(listing: $0) }),
      layout: ListLayout(head: [1], separator: 2, tail: [3], write: write), format: .json,
      cache: cache
    ).body(share: ListPieces().begin(), seat: try #require(Compressions().begin()))
    return gunzip(AnyIterator(body.next).flatMap { Array(buffer: $0) })
  }

  /// Checks the body of a list, and returns the number of items that were encoded for it.
  private static func misses(_ entries: [Entry], _ cache: SegmentCache?) throws -> Int {
    let count = Mutex(0)
    let body = try inflated(entries, cache) {
      count.withLock { $0 += 1 }
      $1.writeBytes($0.value)
    }
    var expected: [UInt8] = []
    for entry in entries { expected += [expected.isEmpty ? 1 : 2] + entry.value }
    let isEqual = body == expected + [3]
    #expect(isEqual)
    return count.withLock { $0 }
  }

  @Test func aChangeCompressesOnlyNearbyItems() throws {
    let cache = SegmentCache()
    var entries = (0..<300).map { Self.entry($0) }
    #expect(try Self.misses(entries, cache) == 300)
    #expect(try Self.misses(entries, cache) == 0)
    let size = cache.size
    // The revision stays the same, as it can after a restore.
    entries[150] = Self.entry(150, version: 1)
    #expect((1...40).contains(try Self.misses(entries, cache)))
    #expect(cache.size < size + 1_000)
    entries.remove(at: 3)
    #expect((1...80).contains(try Self.misses(entries, cache)))
    entries.insert(Self.entry(500), at: 0)
    #expect((1...80).contains(try Self.misses(entries, cache)))
  }

  @Test func aListWithoutACacheEncodesEachItemOnce() throws {
    for count in [1, 13, 300] {
      #expect(try Self.misses((0..<count).map { Self.entry($0) }, nil) == count)
    }
  }

  @Test func nothingFollowsAnItemThatFails() throws {
    let entries = (0..<300).map { Self.entry($0) }
    for failing in stride(from: 40, to: 140, by: 10) {
      let body = try #require(
        try Self.inflated(entries, nil) {
          if $0.createRevision == failing { throw CancellationError() }
          $1.writeBytes($0.value)
        })
      let intact = [1] + entries[..<failing].map(\.value).joined(separator: [2])
      let isPrefix = intact.starts(with: body.dropLast())
      #expect(isPrefix && body.last == 0)
    }
  }

  @Test func aPageCanBeginAtAnyItem() throws {
    let (cache, entries) = (SegmentCache(), (0..<40).map { Self.entry($0) })
    for start in entries.indices { _ = try Self.misses(Array(entries[start...]), cache) }
  }

  @Test func aListCanExceedTheCache() throws {
    let (cache, entries) = (SegmentCache(capacity: 250_000), (0..<100).map { Self.entry($0) })
    #expect(try Self.misses(entries, cache) == 100)
    #expect((50..<100).contains(try Self.misses(entries, cache)))
    #expect(cache.size <= 250_000)
  }

  @Test func anEncodingErrorInvalidatesTheBody() throws {
    let cache = SegmentCache()
    let body = try Self.inflated([Self.entry(1)], cache) { _, _ in throw CancellationError() }
    #expect(body == [1, 0] && cache.size == 0)
  }

  @Test func everyRepresentationEqualsItsUncompressedForm() async throws {
    try await TestServer.run { server in
      let text = JSONValue.string(String(repeating: "abcdefgh", count: 2_500))
      for number in 0..<10 {
        let object = ObjectTests.configMap("a\(number)", data: ["text": text])
        _ = try await server.admin.send(.POST, ObjectTests.path, object)
      }
      let (json, protobuf) = ("application/json", Representation.protobufType)
      for (accept, query) in [
        (json, ""), (protobuf, ""), (json, "?pretty=true"), (json, "?limit=9"),
      ] {
        let (client, path) = (server.admin.with("Accept", accept), ObjectTests.path + query)
        let plain = try await client.get(path).body
        for _ in 0..<2 {
          let response = try await client.with("Accept-Encoding", "gzip").get(path)
          let body = GzipDecoder.decode(response.body, limit: .max)
          // A background write can change the revision in the head.
          let isEqual = body?.suffix(plain.count - 500) == plain.dropFirst(500)
          #expect(isEqual, "\(accept) \(query)")
        }
      }
    }
  }

  @Test func aTableSharesNoSegmentWithTheList() async throws {
    try await TestServer.run { server in
      let text = JSONValue.string(String(repeating: "abcdefgh", count: 2_500))
      let names = (10..<40).map { "a\($0)" }
      for name in names {
        let object = ObjectTests.configMap(name, data: ["text": text])
        _ = try await server.admin.send(.POST, ObjectTests.path, object)
      }
      let (list, table) = ("application/json", "application/json;as=Table;g=meta.k8s.io;v=v1")
      for accept in [list, table, list] {
        let response = try await server.admin.with("Accept", accept).with("Accept-Encoding", "gzip")
          .get(ObjectTests.path + "?includeObject=Object")
        let body = try JSONValue(parsing: try #require(gunzip(response.body)))
        let objects =
          accept == table
          ? body["rows"]?.arrayValue?.compactMap { $0["object"] } : body["items"]?.arrayValue
        #expect(objects?.map(\.meta.name).filter { $0.hasPrefix("a") } == names)
      }
    }
  }
}
