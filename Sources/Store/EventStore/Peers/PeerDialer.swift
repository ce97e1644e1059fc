import Logging
import NIOCore
import NIOPosix
import NIOSSL
import NIOTLS
import Raft

/// The other side, or this one, won't have the connection.
struct PeerRefusal: Error, CustomStringConvertible {
  var description: String
}

/// A connection that the peer has welcomed.
struct PeerConnection: Sendable {
  var channel: any Channel
  /// Whether both ends negotiated `PeerFrame.extendedProtocol`.
  var isExtended: Bool
}

/// Makes connections to peers: TCP, TLS, and the greeting.
struct PeerDialer: Sendable {
  /// Linux' TCP_USER_TIMEOUT: how long sent bytes may stay unacknowledged before the connection
  /// counts as broken.
  static let userTimeout = ChannelOptions.Types.SocketOption(
    level: .tcp, name: .init(rawValue: 18))

  var eventLoop: any EventLoop
  var tls: PeerTLS
  var clusterID: UInt64
  var id: ReplicaID
  /// Called when the peer takes bytes again.
  var becameWritable: @Sendable (ReplicaID) -> Void
  /// Of the protocol; tests greet with others.
  var version = PeerFrame.protocolVersion

  /// The shortest timeout of a dial, which takes three round trips.
  static let shortestTimeoutMilliseconds: Int = 5_000

  /// Succeeds once the peer has bidden welcome. What it says later goes to `frames`.
  ///
  /// - Parameter timeoutMilliseconds: For the dial, which then fails with `connectTimeout`, and
  ///   later for unacknowledged bytes.
  func dial(
    peer: ReplicaID, host: String, port: Int, purpose: PeerHello.Purpose,
    timeoutMilliseconds: Int = PeerDialer.shortestTimeoutMilliseconds,
    frames: (@Sendable (PeerFrame) -> Void)? = nil
  ) -> EventLoopFuture<PeerConnection> {
    let welcomed = eventLoop.makePromise(of: PeerConnection.self)
    let timeout = TimeAmount.milliseconds(Int64(timeoutMilliseconds))
    let hello = PeerHello(
      version: version, clusterID: clusterID, from: id, to: peer, purpose: purpose)
    ClientBootstrap(group: eventLoop)
      // Beyond four seconds, TCP's backoff would delay the end of a partition.
      .connectTimeout(min(.seconds(4), .nanoseconds(timeout.nanoseconds / 5 * 2)))
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelOption(Self.userTimeout, value: timeoutMilliseconds)
      .channelOption(.socketOption(.so_keepalive), value: 1)
      .channelOption(
        .writeBufferWaterMark, value: .init(low: 1 << 20, high: 4 << 20)
      )
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          // A welcome after the timeout would leave an open connection that nothing uses.
          welcomed.futureResult.whenFailure { _ in channel.close(promise: nil) }
          let pipeline = channel.pipeline.syncOperations
          try pipeline.addHandler(NIOSSLClientHandler(context: tls.client, serverHostname: nil))
          try pipeline.addHandler(
            PeerFrameHandler())
          try pipeline.addHandler(
            PeerClientHandler(
              hello: hello, welcomed: welcomed, frames: frames,
              becameWritable: { becameWritable(peer) }))
        }
      }
      .connect(host: host, port: port)
      .cascadeFailure(to: welcomed)
    eventLoop.scheduleTask(in: timeout) { welcomed.fail(ChannelError.connectTimeout(timeout)) }
    return welcomed.futureResult
  }
}

/// The dialing side of a connection.
final class PeerClientHandler: ChannelInboundHandler {
  typealias InboundIn = PeerFrame
  typealias OutboundOut = ByteBuffer

  private let hello: PeerHello
  private let welcomed: EventLoopPromise<PeerConnection>
  private let frames: (@Sendable (PeerFrame) -> Void)?
  private let becameWritable: @Sendable () -> Void
  private var isWelcome = false
  private var isExtended: Bool = false

  init(
    hello: PeerHello, welcomed: EventLoopPromise<PeerConnection>,
    frames: (@Sendable (PeerFrame) -> Void)?, becameWritable: @escaping @Sendable () -> Void
  ) {
    self.hello = hello
    self.welcomed = welcomed
    self.frames = frames
    self.becameWritable = becameWritable
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if case .handshakeCompleted(let negotiated) = event as? TLSUserEvent {
      isExtended = negotiated == PeerFrame.extendedProtocol
      let certificate = try? context.channel.pipeline.syncOperations.nioSSL_peerCertificate()
      guard PeerTLS.certificate(certificate, names: hello.to) else {
        fail(context, "its certificate is not that of peer-\(hello.to)")
        return
      }
      var buffer = context.channel.allocator.buffer(capacity: 64)
      PeerFrame.hello(hello).encode(into: &buffer)
      context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)
    }
    context.fireUserInboundEventTriggered(event)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .welcome where !isWelcome:
      isWelcome = true
      welcomed.succeed(PeerConnection(channel: context.channel, isExtended: isExtended))
    case .refusal(let reason): fail(context, "it rejected this replica: \(reason)")
    case let frame where isWelcome && frames != nil: frames?(frame)
    default: fail(context, "it sent an unexpected frame")
    }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable { becameWritable() }
    context.fireChannelWritabilityChanged()
  }

  func channelInactive(context: ChannelHandlerContext) {
    welcomed.fail(ChannelError.eof)
    context.fireChannelInactive()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    welcomed.fail(error)
    context.close(promise: nil)
  }

  private func fail(_ context: ChannelHandlerContext, _ reason: String) {
    welcomed.fail(PeerRefusal(description: reason))
    context.close(promise: nil)
  }
}
