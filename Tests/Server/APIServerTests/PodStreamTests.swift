import JSONDocument
import NIOCore
import NIOEmbedded
import NIOHTTP1
import NIOWebSocket
import Testing

@testable import APIRegistry
@testable import APIServer

struct PodStreamTests {
  private func options(
    stdin: Bool = false, stdout: Bool = false, stderr: Bool = false, isTerminal: Bool = false
  ) -> ConnectOptions {
    var options = ConnectOptions(object: [:], subresource: "exec")
    options.stdin = stdin
    options.stdout = stdout
    options.stderr = stderr
    options.isTerminal = isTerminal
    return options
  }

  private func bytes(_ buffer: ByteBuffer?) -> [UInt8] {
    buffer.map { Array($0.readableBytesView) } ?? []
  }

  // MARK: Frames

  @Test func opensStreams() {
    // The headers are read again by any zlib: what stands between its stored blocks is the header.
    let header: [UInt8] =
      [0, 0, 0, 1, 0, 0, 0, 4] + Array("name".utf8) + [0, 0, 0, 5] + Array("value".utf8)
    let flush: [UInt8] = [0, 0, 0, 0xFF, 0xFF]
    let first = SPDYFrame.synStream(1, name: "name", value: "value", isFirst: true)
    #expect(
      bytes(first) == [0x80, 3, 0, 1, 0, 0, 0, 43, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0]
        + [0x78, 1, 0, 21, 0, 0xEA, 0xFF] + header + flush)
    let second = SPDYFrame.synStream(3, name: "name", value: "value", isFirst: false)
    #expect(
      bytes(second) == [0x80, 3, 0, 1, 0, 0, 0, 41, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0]
        + [0, 21, 0, 0xEA, 0xFF] + header + flush)
  }

  /// Frames are the same wherever the network cuts them.
  @Test(arguments: 1...40) func readsFramesInPieces(size: Int) throws {
    var sent = ByteBuffer()
    // An answer to a new stream, data, a ping, an empty last frame.
    sent.writeBytes([0x80, 3, 0, 2, 0, 0, 0, 6, 0, 0, 0, 1, 9, 9])
    sent.writeImmutableBuffer(SPDYFrame.dataFrame(stream: 3, ByteBuffer(string: "some output")))
    sent.writeImmutableBuffer(SPDYFrame.ping(answering: 2))
    sent.writeImmutableBuffer(SPDYFrame.dataFrame(stream: 1, ByteBuffer(), isLast: true))
    var reader = SPDYFrame.Reader()
    var data: [UInt32: String] = [:]
    var pings: [UInt32] = []
    while let piece = sent.readSlice(length: min(size, sent.readableBytes)), piece.readableBytes > 0
    {
      reader.append(piece)
      while let frame = try reader.next() {
        switch frame {
        case .data(let stream, let bytes): data[stream, default: ""] += String(buffer: bytes)
        case .ping(let id): pings.append(id)
        case .other: break
        }
      }
    }
    #expect(data == [3: "some output", 1: ""])
    #expect(pings == [2])
  }

  @Test func refusesEndlessControlFrames() {
    var reader = SPDYFrame.Reader()
    reader.append(ByteBuffer(bytes: [0x80, 3, 0, 4, 0, 0xFF, 0xFF, 0xFF]))
    #expect(throws: SPDYFrame.Reader.Malformed.self) { try reader.next() }
  }

  // MARK: Channels

  @Test func channelsAreStreams() throws {
    var channels = PodStreamChannels(options(stdin: true, stdout: true, stderr: true))
    #expect(bytes(channels.greeting) == [1])
    let types = ["error", "stdin", "stdout", "stderr"]
    #expect(types.allSatisfy { String(buffer: channels.opening).contains($0) })
    #expect(!String(buffer: channels.opening).contains("resize"))
    func sent(_ message: [UInt8], isFirst: Bool = true) -> [UInt8] {
      bytes(channels.sent(ByteBuffer(bytes: message), isFirst: isFirst))
    }
    // A message in two fragments, one for nobody, and the input's end.
    #expect(sent([0, 65]) == [0, 0, 0, 3, 0, 0, 0, 1, 65])
    #expect(sent([66, 67], isFirst: false) == [0, 0, 0, 3, 0, 0, 0, 2, 66, 67])
    #expect(sent([4, 65]) == [])
    #expect(sent([9, 65]) == [])
    #expect(sent([66], isFirst: false) == [])
    #expect(sent([]) == [])
    #expect(sent([255, 0]) == [0, 0, 0, 3, 1, 0, 0, 0])
    #expect(sent([255]) == [])
    // Output, and what stands at the end of the node's.
    var node = SPDYFrame.dataFrame(stream: 5, ByteBuffer(string: "out"))
    node.writeImmutableBuffer(SPDYFrame.dataFrame(stream: 7, ByteBuffer(string: "err")))
    node.writeImmutableBuffer(SPDYFrame.ping(answering: 4))
    node.writeImmutableBuffer(
      SPDYFrame.dataFrame(stream: 1, ByteBuffer(string: "{}"), isLast: true))
    node.writeImmutableBuffer(SPDYFrame.dataFrame(stream: 99, ByteBuffer(string: "?")))
    let output = try channels.received(node)
    #expect(output.messages.map { String(buffer: $0) } == ["\u{1}out", "\u{2}err", "\u{3}{}"])
    #expect(output.answer == SPDYFrame.ping(answering: 4))
  }

  @Test func aTerminalHasOneOutputAndASize() throws {
    var channels = PodStreamChannels(
      options(stdin: true, stdout: true, stderr: true, isTerminal: true))
    let opening = String(buffer: channels.opening)
    #expect(opening.contains("resize") && !opening.contains("stderr"))
    let size = ByteBuffer(string: "\u{4}{\"Width\":80}")
    #expect(bytes(channels.sent(size, isFirst: true)).prefix(8) == [0, 0, 0, 7, 0, 0, 0, 12])
  }

  // MARK: Connections

  /// A frame as clients send it, masked with zeros.
  private func frame(_ opcode: WebSocketOpcode, _ payload: [UInt8], isLast: Bool = true)
    -> ByteBuffer
  {
    let code = UInt8(webSocketOpcode: opcode)
    return ByteBuffer(
      bytes: [(isLast ? 0x80 : 0) | code, 0x80 | UInt8(payload.count), 0, 0, 0, 0] + payload)
  }

  private func channel(_ payload: PodStreamUpgrade.Payload) throws -> EmbeddedChannel {
    let channel = EmbeddedChannel()
    for handler in PodStreamHandler.handlers(payload) {
      try channel.pipeline.syncOperations.addHandler(handler)
    }
    try channel.connect(to: SocketAddress(unixDomainSocketPath: "/")).wait()
    return channel
  }

  private func written(_ channel: EmbeddedChannel) throws -> [UInt8] {
    var all: [UInt8] = []
    while let next = try channel.readOutbound(as: ByteBuffer.self) { all += bytes(next) }
    return all
  }

  private func passedOn(_ channel: EmbeddedChannel) throws -> [UInt8] {
    var all: [UInt8] = []
    while let next = try channel.readInbound(as: ByteBuffer.self) { all += bytes(next) }
    return all
  }

  @Test func aCommandOverWebSocket() throws {
    let channels = PodStreamChannels(options(stdin: true, stdout: true))
    let channel = try channel(.channels(channels))
    channel.read()
    #expect(try written(channel) == [0x82, 1, 1])
    #expect(try passedOn(channel) == bytes(channels.opening))
    try channel.writeInbound(frame(.binary, [0, 65], isLast: false))
    try channel.writeInbound(frame(.ping, [7]))
    try channel.writeInbound(frame(.continuation, [66]))
    #expect(
      try passedOn(channel) == [0, 0, 0, 3, 0, 0, 0, 1, 65] + [0, 0, 0, 3, 0, 0, 0, 1, 66])
    #expect(try written(channel) == [0x8A, 1, 7])
    try channel.writeOutbound(SPDYFrame.dataFrame(stream: 5, ByteBuffer(string: "AB")))
    #expect(try written(channel) == [0x82, 3, 1, 65, 66])
    // An empty write is done when all before it is.
    try channel.writeOutbound(ByteBuffer())
    #expect(try written(channel) == [])
    try channel.writeOutbound(SPDYFrame.dataFrame(stream: 1, ByteBuffer(string: "{}")))
    #expect(try written(channel) == [0x82, 3, 3] + Array("{}".utf8))
    channel.close(promise: nil)
    channel.embeddedEventLoop.run()
    #expect(try written(channel) == [0x88, 2, 0x03, 0xE8])
    #expect(!channel.isActive)
  }

  @Test func aCommandWithoutAStatusFails() throws {
    let channel = try channel(.channels(PodStreamChannels(options(stdout: true))))
    channel.close(promise: nil)
    channel.embeddedEventLoop.run()
    let frames = try written(channel)
    try #require(frames.prefix(2) == [0x82, 126] && frames[4] == 3)
    #expect(try JSONValue(parsing: Array(frames.dropFirst(5).dropLast(4)))["status"] == "Failure")
    #expect(frames.suffix(4) == [0x88, 2, 0x03, 0xE8])
  }

  @Test func portsAreForwardedAsBytes() throws {
    let channel = try channel(.bytes)
    channel.read()
    #expect(try written(channel) == [])
    try channel.writeInbound(frame(.binary, [1, 2, 3]))
    #expect(try passedOn(channel) == [1, 2, 3])
    try channel.writeOutbound(ByteBuffer(bytes: [4, 5]))
    #expect(try written(channel) == [0x82, 2, 4, 5])
    // The client ends it.
    try channel.writeInbound(frame(.connectionClose, [0x03, 0xE8]))
    channel.embeddedEventLoop.run()
    #expect(try written(channel) == [0x88, 2, 0x03, 0xE8])
    #expect(!channel.isActive)
  }

  @Test func brokenFramesOfANodeEndTheConnection() throws {
    let channel = try channel(.channels(PodStreamChannels(options(stdout: true))))
    _ = try? channel.writeOutbound(ByteBuffer(bytes: [0x80, 3, 0, 4, 0, 0xFF, 0xFF, 0xFF]))
    channel.embeddedEventLoop.run()
    #expect(try written(channel) == [0x88, 2, 0x03, 0xF3])
    #expect(!channel.isActive)
  }

  /// Answers that the client does not take would be kept.
  @Test func pingsAreAnsweredWhileTheClientTakesAnswers() throws {
    let channel = try channel(.bytes)
    try channel.writeInbound(frame(.ping, [1]))
    #expect(try written(channel) == [0x8A, 1, 1])
    channel.isWritable = false
    try channel.writeInbound(frame(.ping, [1]))
    #expect(try written(channel) == [])
  }

  // MARK: Requests

  @Test(
    arguments: [
      ("exec", "v5.channel.k8s.io, v4.channel.k8s.io", "v4.channel.k8s.io"),
      ("attach", "v5.channel.k8s.io", "v4.channel.k8s.io"),
      ("portforward", "SPDY/3.1+portforward.k8s.io", "portforward.k8s.io"),
      // What nodes speak themselves.
      ("exec", "v4.channel.k8s.io", nil), ("portforward", "v4.channel.k8s.io", nil),
      ("portforward", "v5.channel.k8s.io", nil),
    ] as [(String, String, String?)])
  func asksNodesForSPDY(subresource: String, asked: String, version: String?) throws {
    var headers = WebSocketOutputTests.request
    headers.add(name: "Sec-WebSocket-Protocol", value: asked)
    let upgrade = try PodStreamUpgrade(headers, subresource: subresource, options(stdout: true))
    let forwarded = upgrade?.forwarded(headers)
    #expect(forwarded?.first(name: "x-stream-protocol-version") == version)
    if let forwarded {
      #expect(forwarded.first(name: "upgrade") == "SPDY/3.1")
      #expect(!forwarded.contains { $0.name.lowercased().hasPrefix("sec-websocket") })
    }
  }

  // MARK: Refusals

  private static let pods: String = "/api/v1/namespaces/default/pods"

  @Test(
    arguments: [
      (#"{"status":"Success"}"#, nil),
      (#"{"status":"Failure","reason":"NonZeroExitCode","message":"x"}"#, nil),
      ("{", nil),
      (
        #"{"status":"Failure","reason":"InternalError","message":"no such file"}"#,
        "Internal error occurred: no such file"
      ),
    ] as [(String, String?)])
  func onlyExitCodesArePassedOnAsTheyAre(sent: String, message: String?) throws {
    let passed = String(buffer: PodStreamChannels.passedOn(ByteBuffer(string: sent)))
    if let message {
      #expect(try JSONValue(parsing: Array(passed.utf8))["message"]?.stringValue == message)
    } else {
      #expect(passed == sent)
    }
  }

  @Test func aNodesRefusalEndsTheHandshake() async throws {
    try await TestServer.run { server in
      var pod = KindTests.pod("b")
      pod.set("n1", at: "spec", "nodeName")
      #expect(try await server.admin.send(.POST, Self.pods, pod).status == 201)
      try await TestBackend.run(
        keys: (server.keys.api.certificate, server.keys.api.key),
        { _, _ in TestBackend.response("container not found", status: "500 Internal Server Error") }
      ) { kubelet in
        try await ProxyTests.makeNode(kubelet, server)
        let answer = try await exec(on: server, until: "container not found")
        #expect(answer.hasPrefix("HTTP/1.1 500") && answer.contains("container not found"))
      }
    }
  }

  private func exec(on server: TestServer, until end: String) async throws -> String {
    try await server.admin.talk(
      "GET \(Self.pods)/b/exec?command=ls&stdout=1 HTTP/1.1\r\nHost: a\r\n"
        + "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
        + "Sec-WebSocket-Protocol: v5.channel.k8s.io\r\n\r\n", until: end, then: "", until: end)
  }

  @Test func aNodeThatIsGoneEndsTheHandshake() async throws {
    try await TestServer.run { server in
      let core = "/api/v1/namespaces/default/pods"
      var pod = KindTests.pod("b")
      pod.set("n1", at: "spec", "nodeName")
      #expect(try await server.admin.send(.POST, core, pod).status == 201)
      for path in ["exec?command=ls", "log"] {
        let lost = try await server.admin.get("\(core)/b/\(path)")
        #expect(lost.status == 404 && lost.message == "pods \"n1\" not found")
      }
      try await TestBackend.run({ _, _ in [] }) { try await ProxyTests.makeNode($0, server) }
      let log = try await server.admin.get("\(core)/b/log?timestamps=true&follow=true")
      #expect(log.status == 500 && log.message.hasPrefix("Get \"https://127.0.0.1:"))
      #expect(log.message.contains("?follow=true&timestamps=true\": dial tcp 127.0.0.1:"))
      let answer = try await exec(on: server, until: "\"code\":500}")
      #expect(answer.hasPrefix("HTTP/1.1 500") && answer.contains("error dialing backend"))
    }
  }
}
