import KubernetesCore
import NIOCore
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

struct WebSocketOutputTests {
  /// The example of RFC 6455, section 1.3.
  static let request: HTTPHeaders = [
    "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
  ]

  func socket(_ subprotocols: String?) throws -> WebSocketOutput {
    var headers = Self.request
    if let subprotocols { headers.add(name: "Sec-WebSocket-Protocol", value: subprotocols) }
    return try #require(try WebSocketOutput(headers))
  }

  @Test(
    arguments: [
      (nil, nil), ("", nil), ("binary.k8s.io", "binary.k8s.io"),
      ("other, base64.binary.k8s.io, binary.k8s.io", "base64.binary.k8s.io"),
    ] as [(String?, String?)])
  func agreesToASubprotocol(asked: String?, chosen: String?) throws {
    let response = try socket(asked).response { _ in }
    #expect(response.status == .switchingProtocols)
    #expect(response.headers.first(name: "sec-websocket-accept") == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
    #expect(response.headers.first(name: "sec-websocket-protocol") == chosen)
  }

  @Test func leavesOtherRequestsAlone() throws {
    #expect(try WebSocketOutput([:]) == nil)
    #expect(try WebSocketOutput(["Connection": "Upgrade", "Upgrade": "SPDY/3.1"]) == nil)
    #expect(throws: APIStatus.self) { try socket("unknown") }
    #expect(throws: APIStatus.self) {
      try WebSocketOutput(["Connection": "Upgrade", "Upgrade": "websocket"])
    }
  }

  @Test func framesMessages() throws {
    func frame(_ socket: WebSocketOutput, _ count: Int) -> [UInt8] {
      Array(socket.frame(ByteBuffer(repeating: 97, count: count)).readableBytesView)
    }
    let binary = try socket("binary.k8s.io")
    #expect(frame(binary, 2) == [0x82, 2, 97, 97])
    #expect(frame(binary, 126).prefix(5) == [0x82, 126, 0, 126, 97])
    #expect(frame(binary, 65_536).prefix(11) == [0x82, 127, 0, 0, 0, 0, 0, 1, 0, 0, 97])
    #expect(frame(try socket("base64.binary.k8s.io"), 2) == [0x81, 4] + Array("YWE=".utf8))
    #expect(Array(binary.end().readableBytesView) == [0x88, 2, 0x03, 0xE8])
  }
}
