import NIOCore
import NIOHTTP1
import Outbound
import Synchronization

/// One request that was passed on to a backend, and its answer, on a connection of its own.
///
/// The answer's body is read only as fast as it is taken. Where the backend agrees to another
/// protocol, `join` connects it with the client for good.
public final class BackendExchange: Sendable {
  /// What follows the request's head.
  public enum Body: Sendable {
    case none
    case bytes(ByteBuffer)
    /// Passed on as it comes; the exchange has to be on the same event loop.
    case incoming(IncomingBody)
  }

  /// The head of the answer.
  public let head: HTTPResponseHead
  private let channel: any Channel
  private let handler: NIOLoopBound<BackendHandler>

  public var eventLoop: any EventLoop { channel.eventLoop }
  /// Whether the connection now speaks the protocol that the request asked for.
  public var isUpgraded: Bool { head.status == .switchingProtocols }

  init(
    head: HTTPResponseHead, channel: any Channel, handler: NIOLoopBound<BackendHandler>
  ) {
    self.head = head
    self.channel = channel
    self.handler = handler
  }

  /// Sends a request and returns once the answer's head is there.
  ///
  /// - Parameters:
  ///   - connectTimeout: until there is a connection, and again until TLS is agreed upon.
  ///   - timeout: for the whole exchange; nil: as long as it takes.
  ///   - keepsConnection: Leaves the connection open after the response, for `next`.
  /// - Throws: `ConnectionError`, `MalformedResponse`, `BackendError` or `OutgoingRequest.Invalid`.
  public static func begin(
    _ request: HTTPRequestHead, body: Body = .none, to backend: Backend,
    on eventLoop: any EventLoop, connectTimeout: TimeAmount = .seconds(10),
    timeout: TimeAmount? = nil, keepsConnection: Bool = false
  ) async throws -> BackendExchange {
    try OutgoingRequest.validate(request)
    let connectTimeout = timeout.map { min($0, connectTimeout) } ?? connectTimeout
    let deadline = timeout.map { .now() + $0 } as NIODeadline?
    let socket = try await backend.tunnel?.open(to: backend, on: eventLoop, timeout: connectTimeout)
    var connector = Connector(
      host: backend.host, port: backend.port, tls: backend.tls,
      proxy: socket == nil ? backend.proxy : nil)
    connector.connectTimeout = connectTimeout
    connector.handshakeTimeout = connector.proxy == nil ? connectTimeout : connectTimeout * 2
    let connection = Mutex<(channel: (any Channel)?, isCancelled: Bool)>((nil, false))
    return try await withTaskCancellationHandler {
      try await begin(
        request, body: body, through: connector, over: socket, on: eventLoop, deadline: deadline,
        keepsConnection: keepsConnection
      ) { channel in
        let isCancelled = connection.withLock { connection in
          connection.channel = channel
          return connection.isCancelled
        }
        if isCancelled { channel.close(promise: nil) }
      }.get()
    } onCancel: {
      let channel = connection.withLock { connection in
        connection.isCancelled = true
        return connection.channel
      }
      channel?.close(promise: nil)
    }
  }

  /// Sends a request for a caller outside a task.
  ///
  /// - Parameters:
  ///   - socket: A connected socket to use and own.
  ///   - connected: Receives the channel before the handshakes.
  public static func begin(
    _ request: HTTPRequestHead, body: Body = .none, through connector: Connector,
    over socket: CInt?, on eventLoop: any EventLoop, deadline: NIODeadline?,
    keepsConnection: Bool = false, connected: @escaping @Sendable (any Channel) -> Void = { _ in }
  ) -> EventLoopFuture<BackendExchange> {
    let answer = eventLoop.makePromise(of: BackendExchange.self)
    var connector = connector
    connector.socketOptions = {
      $0.channelOption(.writeBufferWaterMark, value: RelayHandler.waterMark)
    }
    let established = connector.connect(on: eventLoop, over: socket) { channel in
      connected(channel)
      guard let deadline else { return }
      let timer = eventLoop.scheduleTask(deadline: deadline) {
        answer.fail(BackendError.timeout)
        channel.close(promise: nil)
      }
      answer.futureResult.whenComplete { _ in timer.cancel() }
    } configure: { channel, _ in
      try OutgoingRequest.validate(request)
      // Whether there is a body is what the request's headers say, whatever its method.
      var framing = HTTPRequestEncoder.Configuration()
      framing.automaticallySetFramingHeaders = false
      try channel.pipeline.syncOperations.addHandlers([
        HTTPRequestEncoder(configuration: framing), ByteToMessageHandler(ResponseDecoder()),
        BackendHandler(
          request, body: body, deadline: deadline, keepsConnection: keepsConnection, answer: answer),
      ])
    }
    established.cascadeFailure(to: answer)
    return answer.futureResult
  }

  /// Whether `next` can be used, once the response's body has been taken.
  public var isConnected: Bool { channel.isActive }

  /// Sends another request on the connection that this exchange has kept.
  public func next(_ request: HTTPRequestHead, body: Body = .none, timeout: TimeAmount)
    async throws -> BackendExchange
  {
    try OutgoingRequest.validate(request)
    return try await eventLoop.flatSubmit { [self] in
      let answer = eventLoop.makePromise(of: BackendExchange.self)
      do {
        guard channel.isActive, handler.value.isOver else { throw ConnectionError(.closed) }
        let pipeline = channel.pipeline.syncOperations
        pipeline.removeHandler(handler.value, promise: nil)
        try pipeline.addHandler(
          BackendHandler(
            request, body: body, deadline: .now() + timeout, keepsConnection: true, answer: answer)
        )
      } catch {
        answer.fail(error)
      }
      return answer.futureResult
    }.get()
  }

  // MARK: The answer's body

  /// Hands over what came and what comes, in order, on the event loop. Only once.
  public func take(_ taker: @escaping @Sendable (BodyPart) -> Void) {
    run { $0.take(taker) }
  }

  /// Reads nothing more until `release`.
  public func hold() { run { $0.isHeld = true } }
  public func release() { run { $0.release() } }

  private func run(_ action: @escaping @Sendable (BackendHandler) -> Void) {
    let handler = handler
    if eventLoop.inEventLoop {
      action(handler.value)
    } else {
      eventLoop.execute { action(handler.value) }
    }
  }

  /// The whole body.
  ///
  /// - Throws: `BackendError` where it is larger than `limit` bytes or incomplete.
  public func collect(limit: Int) async throws -> ByteBuffer {
    let (body, error) = try await prefix(limit: limit).get()
    if let error { throw error }
    return body
  }

  /// Returns at most `limit` bytes of the body, and the reason if that is not all of it.
  public func prefix(limit: Int) -> EventLoopFuture<(body: ByteBuffer, error: BackendError?)> {
    let promise = eventLoop.makePromise(of: (body: ByteBuffer, error: BackendError?).self)
    let collected = Mutex<ByteBuffer?>(ByteBuffer())
    take { [self] part in
      let result: (body: ByteBuffer, error: BackendError?)? = collected.withLock { collected in
        guard var body = collected.take() else { return nil }
        switch part {
        case .bytes(let bytes):
          let free = limit - body.readableBytes
          body.writeBytes(bytes.readableBytesView.prefix(free))
          guard bytes.readableBytes <= free else { return (body, .tooLarge) }
          collected = body
          return nil
        case .end: return (body, nil)
        case .broken: return (body, handler.value.hasTimedOut ? .timeout : .broken)
        }
      }
      guard let result else { return }
      promise.succeed(result)
      if result.error != nil { cancel() }
    }
    return promise.futureResult
  }

  /// Ends the connection.
  public func cancel() { channel.close(promise: nil) }

  /// Calls `action` once the connection has ended.
  public func whenClosed(_ action: @escaping @Sendable () -> Void) {
    channel.closeFuture.whenComplete { _ in action() }
  }

  // MARK: After an upgrade

  /// Passes all further bytes of client and backend on to each other, until one of them ends.
  ///
  /// Called on the event loop, which both share, after the client was sent the answer's head.
  ///
  /// - Parameters:
  ///   - codec: what changes the client's bytes to the backend's and back, in the order of a pipeline.
  ///   - handlers: those of the client's pipeline that are not HTTP's own.
  public func join(
    _ client: any Channel, through codec: [any ChannelHandler] = [],
    removing handlers: [any RemovableChannelHandler]
  ) {
    precondition(isUpgraded)
    do {
      let sides = (RelayHandler(closesAfterEnd: true), RelayHandler(closesAfterEnd: true))
      let isClientReady = try RawConnection.become(
        client, with: sides.0, through: codec, removing: handlers)
      let isBackendReady = try RawConnection.become(
        channel, with: sides.1, removing: [handler.value])
      let bound = NIOLoopBound(sides, eventLoop: eventLoop)
      EventLoopFuture.andAllComplete([isClientReady, isBackendReady], on: eventLoop).whenComplete {
        _ in bound.value.0.pair(with: bound.value.1)
      }
    } catch {
      client.close(promise: nil)
      channel.close(promise: nil)
    }
  }
}
