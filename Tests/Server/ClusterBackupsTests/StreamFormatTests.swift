import EventStore
import Foundation
import Keyspace
import Testing

@testable import ClusterBackups

struct StreamFormatTests {
  private let cipher: StreamCipher
  private let stream: StreamID

  init() throws {
    stream = try #require(StreamID("0000000a-000000000000000b"))
    cipher = try StreamCipher(passphrase: Array("right\n".utf8), stream: stream, cost: 10)
  }

  private func open(_ sealed: [UInt8], name: String = "a", with other: StreamCipher? = nil)
    throws(StreamCipher.Failure) -> [UInt8]
  {
    let key = try (other ?? cipher).key(name, start: sealed)
    return Array(try key.open(sealed[StreamCipher.headerBytes...], index: 0, isLast: true))
  }

  @Test func authenticatesEveryByteAndTheName() throws {
    let sealed = try cipher.seal([1, 2, 3], name: "a")
    #expect(try open(sealed) == [1, 2, 3])
    for index in sealed.indices {
      var changed = sealed
      changed[index] ^= 1
      #expect(throws: StreamCipher.Failure.corrupt) { try open(changed) }
      #expect(throws: StreamCipher.Failure.corrupt) { try open(Array(sealed[..<index])) }
    }
    #expect(throws: StreamCipher.Failure.corrupt) { try open(sealed, name: "b") }
    let wrong = try StreamCipher(passphrase: Array("wrong".utf8), stream: stream, cost: 10)
    #expect(throws: StreamCipher.Failure.wrongPassphrase) { try open(sealed, with: wrong) }
  }

  @Test func noticesTruncationBetweenChunks() throws {
    let sealed = try cipher.seal(Array(repeating: 0, count: StreamCipher.chunkBytes + 1), name: "a")
    #expect(throws: StreamCipher.Failure.corrupt) {
      try open(Array(sealed.dropLast(1 + StreamCipher.tagBytes)))
    }
  }

  /// Buckets outlive builds: this object must stay readable.
  @Test func readsAStoredBatchOfVersion1() throws {
    let text =
      "VEFGRk9CSgF+QDNngqb2dqnSBWWaeHIQBQUFBQUFBQUFBQUFBQUFBU/nYoV4"
      + "AHy4B78WD9Kb6MgyvN/89NlCrnmU98OC0hyQfyZ3mp5ehBGqP8i6q80="
    let sealed = try #require(Data(base64Encoded: text))
    let batch = try EventBatch(encoded: try open(Array(sealed), name: "events/x"))
    #expect(batch.attachment == [9])
    #expect(batch.commits.map { [$0.revision, $0.timeMilliseconds] } == [[7, 300]])
    #expect(
      batch.commits.first?.mutations == [
        .put(key: Key("a"), value: [1, 2], revisionOffset: nil), .delete(key: Key("b")),
      ])
  }

  @Test func namesSortNewestBatchFirstAndRejectForeignOnes() {
    let batches = [1_000, 256, 255, 9].map {
      StreamObject(since: 1, revision: $0, timeMilliseconds: 5)
    }
    #expect(batches.map(\.name) == batches.map(\.name).sorted())
    #expect(batches[2].name == "events/ffffffffffffff00-1-255-5")
    for object in batches + [StreamObject(revision: 3, timeMilliseconds: 4)] {
      #expect(StreamObject(name: object.name, size: 0) == object)
    }
    for name in ["full/", "full/3-4.bak", "full/x/3-4", "full/\(UInt64.max)-1", "events/0-1-2-3"] {
      #expect(StreamObject(name: name, size: 0) == nil, "\(name)")
    }
  }
}
