import Foundation
import NIOCore
import NIOHPACK
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

/// What the heads of answers say besides the form of their content.
@Suite struct AnswerStampTests {
  @Test(arguments: [
    (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"), (0, "Thu, 01 Jan 1970 00:00:00 GMT"),
    (951_782_400, "Tue, 29 Feb 2000 00:00:00 GMT"),
  ])
  func dates(seconds: Int, text: String) { #expect(AnswerStamps.date(seconds) == text) }

  @Test func idsNeverComeAgain() {
    let stamps = AnswerStamps()
    let ids = (0..<10_000).map { _ in stamps.id() }
    #expect(Set(ids).count == ids.count)
    #expect(ids.allSatisfy { UUID(uuidString: $0)?.uuidString.lowercased() == $0 })
    let bits: UInt64 = 0x0123_4567_89AB_CDEF
    #expect(Identifier.uuid(bits, bits) == "01234567-89ab-4def-8123-456789abcdef")
  }

  /// What a connection is told besides must not change what both sides keep of earlier heads.
  @Test func headsAreStampedBehindTheirEncoder() throws {
    let stamps = AnswerStamps()
    let allocator = ByteBufferAllocator()
    var (encoder, decoder) = (
      HPACKEncoder(allocator: allocator), HPACKDecoder(allocator: allocator)
    )
    for number in 0..<3 {
      var block = ByteBuffer()
      try encoder.encode(
        headers: [":status": "200", "content-type": "a", "x-number": "\(number)"], to: &block)
      func frame(type: UInt8, flags: UInt8) -> ByteBuffer {
        let start: [UInt8] = [0, 0, UInt8(block.readableBytes), type, flags, 0, 0, 0, 1]
        var frame = ByteBuffer(bytes: start)
        frame.writeImmutableBuffer(block)
        return frame
      }
      #expect(stamps.stamped(frame(type: 0, flags: 4), room: 0) == nil)
      #expect(stamps.stamped(frame(type: 1, flags: 0), room: 0) == nil)
      var stamped = try #require(stamps.stamped(frame(type: 1, flags: 5), room: 100))
      let start = stamped.readBytes(length: 9) ?? []
      let length = start.prefix(3).reduce(0) { (sum: Int, byte: UInt8) in sum * 256 + Int(byte) }
      #expect(length == stamped.readableBytes)
      let rest: [UInt8] = [1, 5, 0, 0, 0, 1]
      #expect(Array(start.dropFirst(3)) == rest)
      let headers = try decoder.decodeHeaders(from: &stamped)
      #expect(headers.map(\.name) == [":status", "content-type", "x-number", "date", "audit-id"])
      #expect(headers["x-number"] == ["\(number)"])
      #expect(headers["date"][0].hasSuffix(" GMT"))
      #expect(UUID(uuidString: headers["audit-id"][0]) != nil)
    }
    let long: [UInt8] = [0, 0x3F, 0xFF, 1, 4, 0, 0, 0, 1]
    #expect(stamps.stamped(ByteBuffer(bytes: long), room: 0) == nil)
  }

  @Test func everyAnswerSaysWhenItWasGivenAndToWhat() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      var ids: Set<String> = []
      for (client, path, status) in [
        (admin, "/version", 200), (admin, ObjectTests.path, 200), (admin, "/nope", 404),
        (admin, ObjectTests.path + "/none", 404), (admin, "/api/v1/watch", 500),
        (server.nobody, ObjectTests.path, 401),
      ] {
        for answer in [try await client.get(path), try await client.sendHTTP2(.GET, path)] {
          #expect(answer.status == status, "\(path)")
          #expect(answer.headers["Date"].count == 1 && answer.headers["Audit-Id"].count == 1)
          ids.formUnion(answer.headers["Audit-Id"])
        }
      }
      #expect(ids.count == 12)
      // As the client names it, and it alone.
      let named = admin.with("Audit-ID", "mine")
      #expect(try await named.get(ObjectTests.path).headers["Audit-Id"] == ["mine"])
      let watch = try await named.open(.GET, ObjectTests.path + "?watch=true")
      #expect(try await watch.head().headers["Audit-Id"] == ["mine"])
      watch.close()
    }
  }

  @Test func whatMayBeKeptAndGuessed() async throws {
    try await TestServer.run(anonymousAuth: true) { server in
      for path in ["/openid/v1/jwks", "/.well-known/openid-configuration"] {
        let answer = try await server.admin.get(path)
        #expect(answer.headers["Cache-Control"] == ["public, max-age=3600"], "\(path)")
      }
      let refused = try await server.nobody.get(ObjectTests.path)
      #expect(refused.status == 403)
      #expect(refused.headers["X-Content-Type-Options"] == ["nosniff"])
    }
  }
}
