import ConnectionSupport
import HTTPRelay
import NIOCore
import NIOHTTP1
import NIOHTTP2
import NIOPosix
import NIOSSL

/// The TLS settings for one accepted connection.
package struct ListenerTLS: Sendable {
  /// Verifies a client's certificate chain without blocking, and completes the promise. A resumed
  /// session has only the leaf.
  package typealias Verifier =
    @Sendable (_ chain: [NIOSSLCertificate], _ isResumed: Bool, EventLoopPromise<PeerIdentity>) ->
    Void

  let context: NIOSSLContext
  let verify: Verifier

  package init(context: NIOSSLContext, verify: @escaping Verifier) {
    self.context = context
    self.verify = verify
  }
}

/// Listens for TLS connections that speak HTTP/2 or HTTP/1.1, as ALPN decides.
package final class HTTPListener: Sendable {
  private let channels: [any Channel]

  private let connections: OpenConnections

  private init(channels: [any Channel], connections: OpenConnections) {
    self.channels = channels
    self.connections = connections
  }

  package var boundAddresses: [SocketAddress] { channels.compactMap(\.localAddress) }

  /// - Parameters:
  ///   - name: Names the listener in log messages.
  ///   - floating: IPv4 addresses that the host may get only later.
  ///   - floatingFailed: Called for each of those that cannot be bound; the others still serve.
  ///   - tls: Called for each new connection, so that certificates can change. With nil the
  ///     listener speaks plain HTTP/1.1, which is only safe on loopback.
  package static func start(
    name: String, addresses: [(host: String, port: Int)],
    floating: [(host: String, port: Int)] = [],
    floatingFailed: (_ host: String, any Error) -> Void = { _, _ in },
    tls: (@Sendable () -> ListenerTLS)?,
    group: any EventLoopGroup, limits: HTTPLimits, handshakes: HandshakeCounts = HandshakeCounts(),
    application: any HTTPApplication
  ) async throws -> HTTPListener {
    let gates = HandshakeGates(group, capacity: limits.maximumWaitingHandshakes, counts: handshakes)
    let connections = OpenConnections(
      name: name, maximum: limits.maximumConnections, executors: LoopExecutors(group),
      timeouts: LoopTimeouts(group),
      rooms: BodyRooms(Array(group.makeIterator()), limits: limits))
    let bootstrap = ServerBootstrap(group: group)
      .reportingSaturation(to: connections.saturation)
      // The nodes of a failed server arrive together. A busy loop accepts this many per turn, and
      // its `HandshakeGate` bounds the TLS handshakes that precede the next request.
      .serverChannelOption(.backlog, value: 4096)
      .serverChannelOption(.maxMessagesPerRead, value: 64)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelOption(.socketOption(.so_keepalive), value: 1)
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      // Next to nothing waits here, but in the system's buffer of the socket: of a thousand clients that
      // list at once each has one piece in memory, not three.
      .childChannelOption(.writeBufferWaterMark, value: .init(low: 1024, high: 4 * 1024))
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          guard connections.add(channel) else { throw ChannelError.ioOnClosedChannel }
          guard let tls else {
            return try configureHTTP1(
              channel, connections: connections,
              peer: ConnectionPeer(channel.eventLoop.makeSucceededFuture(PeerIdentity.none)),
              limits: limits, application: application)
          }
          try configure(
            channel, connections: connections, tls: tls(), turn: gates.turn(on: channel.eventLoop),
            limits: limits, application: application)
        }
      }
    var channels: [any Channel] = []
    do {
      for (host, port) in addresses {
        channels.append(try await bootstrap.bind(host: host, port: port).get())
      }
    } catch {
      for channel in channels { try? await channel.close() }
      throw error
    }
    // IP_FREEBIND: the socket accepts connections whenever the host has the address.
    let freeBind = ChannelOptions.Types.SocketOption(level: .ip, name: .init(rawValue: 15))
    for (host, port) in floating {
      do {
        channels.append(
          try await bootstrap.serverChannelOption(freeBind, value: 1).bind(host: host, port: port)
            .get())
      } catch {
        floatingFailed(host, error)
      }
    }
    return HTTPListener(channels: channels, connections: connections)
  }

  private static func configure(
    _ channel: any Channel, connections: OpenConnections, tls: ListenerTLS,
    turn: HandshakeGate.Turn, limits: HTTPLimits, application: any HTTPApplication
  ) throws {
    let peer = channel.eventLoop.makePromise(of: PeerIdentity.self)
    let isVerifying = NIOLoopBoundBox(false, eventLoop: channel.eventLoop)
    let handler = NIOSSLServerHandler(
      context: tls.context,
      customVerificationCallback: { chain, promise in
        // Any certificate gets through the handshake, so that a wrong one can be answered with
        // a readable 401; `peer` holds what it is worth.
        isVerifying.value = true
        tls.verify(chain, false, peer)
        promise.succeed(.certificateVerified)
      })
    let operations = channel.pipeline.syncOperations
    try operations.addHandler(SentPages())
    try operations.addHandler(turn)
    try operations.addHandler(handler)
    try operations.addHandler(ReceivedBytes())
    try operations.addHandler(GatheredWrites())
    try operations.addHandler(HandshakeDeadline(seconds: limits.handshakeSeconds))
    let identity = NIOLoopBound(ConnectionPeer(peer.futureResult), eventLoop: channel.eventLoop)
    // A verification outlives the connection, so that a rejected request is audited with its user.
    channel.closeFuture.whenComplete { _ in if !isVerifying.value { peer.succeed(.none) } }
    // The callback above runs neither without a certificate nor for a resumed session. Session
    // tickets belong to one context, so none survives a reload of the certificates.
    let settle: @Sendable (any Channel) throws -> Void = { channel in
      let operations = channel.pipeline.syncOperations
      if let leaf = try operations.handler(type: NIOSSLServerHandler.self).peerCertificate {
        if !isVerifying.value {
          isVerifying.value = true
          tls.verify([leaf], true, peer)
        }
      } else {
        peer.succeed(.none)
      }
      try operations.handler(type: HandshakeDeadline.self).done()
    }
    channel.configureHTTP2SecureUpgrade(
      h2ChannelConfigurator: { channel in
        channel.eventLoop.makeCompletedFuture {
          try settle(channel)
          try configureHTTP2(
            channel, connections: connections, peer: identity, limits: limits,
            application: application)
        }
      },
      http1ChannelConfigurator: { channel in
        channel.eventLoop.makeCompletedFuture {
          try settle(channel)
          try configureHTTP1(
            channel, connections: connections, peer: identity.value, limits: limits,
            application: application)
        }
      }
    ).whenFailure { _ in channel.close(promise: nil) }
  }

  private static func configureHTTP1(
    _ channel: any Channel, connections: OpenConnections, peer: ConnectionPeer,
    limits: HTTPLimits, application: any HTTPApplication
  ) throws {
    let operations = channel.pipeline.syncOperations
    // Above the limit, so that a request that exceeds it is still parsed and audited.
    try operations.addUpgradableServerHandlers(maximumHeaderBytes: 2 * limits.maximumHeaderBytes)
    try operations.addHandler(
      HTTPProtocolErrorHandler(application, maximumHeaderBytes: limits.maximumHeaderBytes))
    let requests = HTTPRequestHandler(
      application: application, peer: peer,
      timeouts: connections.timeouts.timeouts(of: channel.eventLoop), limits: limits,
      connections: connections)
    try operations.addHandler(HTTP1Connection(requests, eventLoop: channel.eventLoop))
  }

  private static func configureHTTP2(
    _ channel: any Channel, connections: OpenConnections,
    peer: NIOLoopBound<ConnectionPeer>,
    limits: HTTPLimits, application: any HTTPApplication
  ) throws {
    // client-go multiplexes every informer over one connection and cancels watches freely: the
    // library's defaults (100 streams, 64 KiB windows, 200 resets in 30 s) are for browsers.
    var connection = NIOHTTP2Handler.ConnectionConfiguration()
    connection.initialSettings = [
      HTTP2Setting(parameter: .maxConcurrentStreams, value: limits.maximumStreams),
      // Far more than is taken: what exceeds this ends the connection, what exceeds only
      // `maximumHeaderBytes` is answered.
      HTTP2Setting(parameter: .maxHeaderListSize, value: 1024 * 1024),
    ]
    // Enough for that size in frames of 8 KiB.
    connection.maximumSequentialContinuationFrames = 128
    // `HTTP2Heads` does that.
    connection.headerBlockValidation = .disabled
    connection.controlFrameRateLimit.maximumCount = limits.controlFrames.maximum
    connection.controlFrameRateLimit.windowLength = .seconds(limits.controlFrames.seconds)
    connection.maximumBufferedControlFrames = limits.maximumBufferedControlFrames
    var stream = NIOHTTP2Handler.StreamConfiguration()
    stream.streamResetFrameRateLimit.maximumCount = limits.streamResets.maximum
    stream.streamResetFrameRateLimit.windowLength = .seconds(limits.streamResets.seconds)
    stream.streamErrorRateLimit.maximumCount = limits.streamErrors.maximum
    stream.streamErrorRateLimit.windowLength = .seconds(limits.streamErrors.seconds)
    let liveness = ConnectionLiveness(
      eventLoop: channel.eventLoop, idleSeconds: limits.idleSeconds,
      pingSeconds: limits.pingSeconds)
    let timeouts = connections.timeouts.timeouts(of: channel.eventLoop)
    let identity = peer.value
    let operations = channel.pipeline.syncOperations
    try operations.addHandler(EarlySettings())
    try operations.addHandler(
      NIOHTTP2Handler(
        mode: .server, connectionConfiguration: connection, streamConfiguration: stream))
    try operations.addHandler(
      HTTP2Connection(liveness: liveness, indexedHeaders: application.indexedHeaders) {
        HTTPRequestHandler(
          application: application, peer: identity, timeouts: timeouts,
          limits: limits, connections: connections)
      })
    try operations.addHandler(liveness)
    // The handshake was in flight when the other clients were told.
    if connections.isLeaving { connections.dismiss(channel) }
  }

  /// Takes no new connections, and answers what is asked for on those that there are.
  package func leave() async {
    // First, so that no response keeps a connection alive once new ones are refused.
    connections.endKeepAlive()
    for channel in channels { try? await channel.close() }
    await connections.leave()
  }

  /// Returns once nothing is open and nobody works on an answer any more.
  package func stop() async {
    for channel in channels { try? await channel.close() }
    await connections.stop()
  }
}

/// Closes a connection whose TLS handshake does not come to an end.
final class HandshakeDeadline: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = Any

  private let seconds: Int64
  private var timer: Scheduled<Void>?
  private(set) var isDone = false

  init(seconds: Int64) { self.seconds = seconds }

  func handlerAdded(context: ChannelHandlerContext) {
    let channel = context.channel
    timer = context.eventLoop.scheduleTask(in: .seconds(seconds)) { channel.close(promise: nil) }
  }

  func done() {
    isDone = true
    timer?.cancel()
  }

  func channelInactive(context: ChannelHandlerContext) {
    timer?.cancel()
    context.fireChannelInactive()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    // Garbage instead of a handshake, or a client that gave up.
    timer?.cancel()
    context.close(promise: nil)
  }
}
