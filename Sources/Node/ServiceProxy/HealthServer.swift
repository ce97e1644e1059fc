import ConnectionSupport
import NIOCore
import NIOHTTP1
import NIOPosix

/// Answers HTTP on one port of the node, whoever asks.
struct HealthServer: Sendable {
  /// What to say now; nil: there is no such page.
  typealias Source = @Sendable (_ path: String) -> HealthAnswer?

  private static let idleTimeout = TimeAmount.seconds(10)

  private let channel: any Channel

  var boundPort: Int { channel.localAddress?.port ?? 0 }

  /// - Parameters:
  ///   - host: the address to listen on.
  ///   - port: 0: any free one.
  /// - Throws: where it is taken.
  static func start(host: String = "0.0.0.0", port: Int, source: @escaping Source) async throws
    -> HealthServer
  {
    var bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .reportingSaturation(to: SaturationLog(listener: "the health check server"))
      .serverChannelOption(.backlog, value: 128)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let pipeline = channel.pipeline.syncOperations
          try pipeline.addHandler(IdleStateHandler(allTimeout: idleTimeout))
          try pipeline.configureHTTPServerPipeline()
          try pipeline.addHandler(HealthHandler(source: source))
        }
      }
    if host.contains(":") {
      // Leaves the IPv4 port to a server of its own.
      bootstrap = bootstrap.serverChannelOption(
        ChannelOptions.Types.SocketOption(level: .ipv6, name: .ipv6_v6only), value: 1)
    }
    return HealthServer(channel: try await bootstrap.bind(host: host, port: port).get())
  }

  func shutDown() async { try? await channel.close() }
}

/// One connection.
private final class HealthHandler: ChannelInboundHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias OutboundOut = HTTPServerResponsePart

  private let source: HealthServer.Source
  private var head: HTTPRequestHead?

  init(source: @escaping HealthServer.Source) { self.source = source }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head(let head): self.head = head
    case .body: break
    case .end:
      guard let head else { return }
      answer(head, context)
    }
  }

  private func answer(_ request: HTTPRequestHead, _ context: ChannelHandlerContext) {
    let path = request.uri.prefix { $0 != "?" }
    let answer = source(String(path))
    let body = answer?.body ?? "404 page not found\n"
    var headers = HTTPHeaders([
      ("Content-Type", answer?.isText ?? true ? "text/plain; charset=utf-8" : "application/json"),
      ("X-Content-Type-Options", "nosniff"), ("Content-Length", "\(body.utf8.count)"),
    ])
    if let weight = answer?.weight {
      headers.add(name: "X-Load-Balancing-Endpoint-Weight", value: "\(weight)")
    }
    if !request.isKeepAlive { headers.add(name: "Connection", value: "close") }
    let status: HTTPResponseStatus =
      answer.map { $0.isGood ? .ok : .serviceUnavailable } ?? .notFound
    let head = HTTPResponseHead(version: .http1_1, status: status, headers: headers)
    context.write(wrapOutboundOut(.head(head)), promise: nil)
    if request.method != .HEAD {
      context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: body)))), promise: nil)
    }
    let channel = context.channel
    context.writeAndFlush(wrapOutboundOut(.end(nil))).whenComplete { _ in
      if !request.isKeepAlive { channel.close(promise: nil) }
    }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is IdleStateHandler.IdleStateEvent {
      context.close(promise: nil)
    } else {
      context.fireUserInboundEventTriggered(event)
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    context.close(promise: nil)
  }
}
