import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// Watches of pages in browsers, which take messages instead of a body that does not end.
@Suite struct WatchSocketTests {
  /// A connection that was a request for a watch and is a WebSocket now.
  private struct Socket {
    let stream: TestStream
    private var received: [UInt8] = []

    init(_ client: TestClient, _ path: String, accept: String, subprotocol: String) async throws {
      stream = try await client.openRaw()
      var head = "GET \(path) HTTP/1.1\r\nHost: a\r\nAccept: \(accept)\r\n"
      head += "Sec-WebSocket-Protocol: \(subprotocol)\r\n"
      for (name, value) in WebSocketOutputTests.request { head += "\(name): \(value)\r\n" }
      stream.send(Array((head + "\r\n").utf8))
      let end = Array("\r\n\r\n".utf8)
      while !received.suffix(4).elementsEqual(end) { received.append(try await byte()) }
      let answer = String(decoding: received, as: UTF8.self)
      #expect(answer.hasPrefix("HTTP/1.1 101 "), "\(answer)")
      #expect(answer.lowercased().contains("sec-websocket-protocol: \(subprotocol)\r\n"))
      received = []
    }

    private var waiting: ArraySlice<UInt8> = []

    private mutating func byte() async throws -> UInt8 {
      while waiting.isEmpty { waiting = try #require(try await stream.next())[...] }
      return waiting.removeFirst()
    }

    /// A final frame with a payload of less than 64 KiB.
    mutating func message() async throws -> (opcode: UInt8, payload: [UInt8]) {
      let first = try await byte()
      #expect(first & 0x80 != 0)
      var count = try await Int(byte())
      if count == 126 { count = try await Int(byte()) << 8 + Int(byte()) }
      var payload: [UInt8] = []
      for _ in 0..<count { payload.append(try await byte()) }
      return (first & 0x0F, payload)
    }

    /// Frames of clients are masked, here with zeros.
    func send(_ opcode: UInt8, _ payload: [UInt8] = []) {
      stream.send([0x80 | opcode, 0x80 | UInt8(payload.count), 0, 0, 0, 0] + payload)
    }
  }

  @Test func eachEventIsAMessage() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("b"))
      var socket = try await Socket(
        admin, ObjectTests.path + "?watch=true", accept: "application/json",
        subprotocol: "base64.binary.k8s.io")
      func check(_ message: (opcode: UInt8, payload: [UInt8]), _ type: String, _ name: String) {
        #expect(message.opcode == 1)
        let event = try? JSONValue(parsing: message.payload)
        #expect(event?["type"]?.stringValue == type)
        #expect(event?["object"]?.name == name)
      }
      check(try await socket.message(), "ADDED", "a")
      check(try await socket.message(), "ADDED", "b")
      socket.send(9, [7])
      let pong = try await socket.message()
      #expect(pong.opcode == 10 && pong.payload == [7])
      _ = try await admin.send(.DELETE, ObjectTests.path + "/a")
      check(try await socket.message(), "DELETED", "a")
      socket.send(8)
      #expect(try await socket.message().opcode == 8)
      #expect(try await socket.stream.next() == nil)
    }
  }

  @Test func protobufIsBinaryAndAWatchThatIsOverSaysSo() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      var socket = try await Socket(
        admin, ObjectTests.path + "?watch=true&timeoutSeconds=1",
        accept: "application/vnd.kubernetes.protobuf", subprotocol: "binary.k8s.io")
      let event = try await socket.message()
      #expect(event.opcode == 2)
      // Its type comes first, and no length before it.
      #expect(event.payload.starts(with: [0x0A, 5] + Array("ADDED".utf8)))
      let end = try await socket.message()
      #expect(end.opcode == 8 && end.payload == [0x03, 0xE8])
    }
  }
}
