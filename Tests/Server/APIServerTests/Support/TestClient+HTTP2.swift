import NIOCore
import NIOHTTP1
import NIOHTTP2

extension TestClient {
  /// As `send`, over HTTP/2.
  func sendHTTP2(_ method: HTTPMethod, _ path: String, bytes: [UInt8] = []) async throws
    -> TestResponse
  {
    let connection = try await openHTTP2()
    defer { connection.close() }
    return try await connection.send(method, path, bytes: bytes)
  }

  func openHTTP2() async throws -> HTTP2TestConnection {
    let channel = try await bootstrap(protocols: ["h2"]) { channel in
      try channel.pipeline.syncOperations.addHandler(
        NIOHTTP2Handler(
          mode: .client, eventLoop: channel.eventLoop, connectionConfiguration: .init(),
          streamConfiguration: .init()
        ) { stream in stream.eventLoop.makeSucceededVoidFuture() })
    }
    let multiplexer = try await channel.pipeline.handler(type: NIOHTTP2Handler.self)
      .flatMap { $0.multiplexer }.get()
    return HTTP2TestConnection(client: self, channel: channel, multiplexer: multiplexer)
  }
}

/// A connection that carries many requests at a time.
struct HTTP2TestConnection: Sendable {
  fileprivate let client: TestClient
  fileprivate let channel: any Channel
  fileprivate let multiplexer: NIOHTTP2Handler.StreamMultiplexer

  func close() { channel.close(promise: nil) }

  func send(_ method: HTTPMethod, _ path: String, bytes: [UInt8] = []) async throws
    -> TestResponse
  {
    let answer = TestStream()
    let stream = try await multiplexer.createStreamChannel { stream in
      stream.eventLoop.makeCompletedFuture {
        let pipeline = stream.pipeline.syncOperations
        try pipeline.addHandler(HTTP2FramePayloadToHTTP1ClientCodec(httpProtocol: .https))
        try pipeline.addHandler(answer.makeHandler())
      }
    }.get()
    var head = HTTPRequestHead(version: .http2, method: method, uri: path)
    head.headers.add(name: "Host", value: "127.0.0.1:\(client.port)")
    for (name, value) in client.headers { head.headers.add(name: name, value: value) }
    stream.write(HTTPClientRequestPart.head(head), promise: nil)
    if !bytes.isEmpty {
      stream.write(
        HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: bytes))), promise: nil)
    }
    stream.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    let status = try await answer.head()
    var body: [UInt8] = []
    while let chunk = try await answer.next() { body += chunk }
    return TestResponse(status: Int(status.status.code), headers: status.headers, body: body)
  }
}
