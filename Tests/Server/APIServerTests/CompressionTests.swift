import JSONDocument
import NIOCore
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct CompressionTests {
  @Test func piecesComeBackAsTheyWere() throws {
    let gzip = GzipStream()
    var output = ByteBuffer()
    var expected: [UInt8] = []
    // Longer than what is kept to look back at, and than the room for the output.
    for number in 0..<3_000 {
      let piece = Array("{\"number\":\(number),\"square\":\(number * number % 7_919)},".utf8)
      expected += piece
      gzip.compress(ByteBuffer(bytes: piece), to: &output)
    }
    gzip.finish(to: &output)
    #expect(output.readableBytes < expected.count / 3)
    #expect(gunzip(Array(output.readableBytesView)) == expected)
  }

  @Test func onlySoManyAnswersAtATime() {
    let compressions = Compressions()
    var shares = (0..<Compressions.maximum).map { _ in compressions.begin() }
    #expect(shares.allSatisfy { $0 != nil })
    #expect(compressions.begin() == nil)
    shares.removeLast()
    #expect(compressions.begin() != nil)
  }

  @Test func longAnswersAreCompressedForWhoTakesIt() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let text = JSONValue.string(String(repeating: "abcdefgh", count: 500))
      var revision = ""
      for number in 0..<40 {
        let object = ObjectTests.configMap("a\(number)", data: ["text": text])
        revision = try await admin.send(.POST, ObjectTests.path, object).json.resourceVersion
      }
      // One revision, so that all answers are the same.
      let list = ObjectTests.path + "?resourceVersionMatch=Exact&resourceVersion=\(revision)"
      // A list that is made piece by piece, one that is written at once, and the API's description.
      for (path, accept) in [
        (list, "application/json"), (list, "application/yaml"), ("/openapi/v2", "application/json"),
      ] {
        let client = admin.with("Accept", accept)
        let plain = try await client.get(path)
        #expect(plain.headers["Content-Encoding"].isEmpty)
        let long = try await client.with("Accept-Encoding", "deflate, gzip").get(path)
        #expect(long.headers["Content-Encoding"] == ["gzip"], "\(path) \(accept)")
        #expect(long.headers["Vary"].contains("Accept-Encoding"))
        #expect(long.body.count < plain.body.count / 2)
        #expect(gunzip(long.body) == plain.body, "\(path) \(accept)")
      }
      for (path, encoding) in [
        (list + "&fieldSelector=metadata.name%3Da1", "gzip"), (ObjectTests.path + "/a1", "gzip"),
        (list, "gzip;q=0"), (list, "identity"),
      ] {
        let answer = try await admin.with("Accept-Encoding", encoding).get(path)
        #expect(answer.headers["Content-Encoding"].isEmpty, "\(path) \(encoding)")
        let plain = try await admin.get(path)
        #expect(answer.body == plain.body, "\(path) \(encoding)")
      }
    }
  }
}
