import HTTPRelay
import NIOCore
import NIOHTTP1

/// Reads requests of one HTTP/1.1 connection or one HTTP/2 stream, with bounds on size and time,
/// and writes what the application answers. Crosses into a task once for each request.
final class HTTPRequestHandler {
  enum State {
    case idle
    case receiving(HTTPRequestHead, ByteBuffer)
    /// The request was answered before it was complete; the rest is dropped.
    case discarding(keepAlive: Bool)
    case responding(keepAlive: Bool, version: HTTPVersion)
    case closed
  }

  /// The body of a request, buffered or streamed.
  struct Content: Sendable {
    var body: ByteBuffer = ByteBuffer()
    var streamed: StreamedRequest?
  }

  let application: any HTTPApplication
  let limits: HTTPLimits
  let peer: ConnectionPeer
  let timeouts: RequestTimeouts
  let connections: OpenConnections
  /// Whether a stop of the server waits for the answer.
  private var isAwaited = false
  var state = State.idle
  /// What the head asks for, until the request is complete.
  var request: (any PendingRequest)?
  /// By which the client tells its request from others, if it does.
  private(set) var auditID: String?
  /// How long the body is, where the head says it.
  private(set) var declaredBytes: Int?
  /// The policy of the current request.
  private var policy: RequestPolicy = RequestPolicy()
  var maximumBodyBytes: Int { min(limits.maximumBodyBytes, policy.maximumBodyBytes) }
  /// Whether the request has come to its end.
  private(set) var isReceived = false
  /// What a body has that did not come with its head.
  var place: BodyRoom.Place?
  /// The body of a request that is passed on while it comes.
  var incoming: IncomingBody?
  /// What `timeouts` keeps of this handler.
  var timeout = RequestTimeouts.Place()
  /// Until the connection or the stream has ended.
  private(set) var transport: (any RequestTransport)?
  var task: Task<Void, Never>?
  var stream: ResponseStream?
  var pieces: ResponsePieces?
  var turn: ResponseTurns.State = .idle
  var isKeptAlive = false
  /// While pieces wait for the client to take those before.
  var stallTimer: Scheduled<Void>?

  init(
    application: any HTTPApplication, peer: ConnectionPeer, timeouts: RequestTimeouts,
    limits: HTTPLimits, connections: OpenConnections
  ) {
    self.application = application
    self.peer = peer
    self.timeouts = timeouts
    self.limits = limits
    self.connections = connections
  }

  /// To be called before anything else.
  func begin(on transport: any RequestTransport) {
    self.transport = transport
    // A stream of HTTP/2 begins with its head.
    if !transport.isHTTP2 { closeAfter(seconds: limits.headSeconds) }
  }

  /// Whether what comes has to wait until `RequestTransport.readOn()`.
  var isHeld: Bool { incoming?.isHeld ?? false }

  /// Whether there is a whole request, and not yet a whole answer; or they are passed on as they come.
  var isAnswering: Bool {
    if case .responding = state { true } else { false }
  }

  func receive(_ part: HTTPServerRequestPart) {
    guard let transport else { return }
    if case .end = part { isReceived = true }
    // Outside the switch, whose copy of the state would make each append copy the whole body.
    if case .body(let chunk) = part, append(chunk, transport) { return }
    switch (part, state) {
    case (.head(var head), .idle):
      timeouts.clear(self)
      isReceived = false
      let headerBytes = look(at: head)
      do throws(HTTPRejection) {
        if !transport.isHTTP2 { try HTTP1Heads.settle(&head) }
        guard headerBytes <= limits.maximumHeaderBytes else {
          throw .headersTooLarge(limit: limits.maximumHeaderBytes)
        }
      } catch {
        request = accept(head, transport)
        return refuse(application.response(to: error), of: head, transport, isBroken: true)
      }
      let request = accept(head, transport)
      // From the head on, so that a stop also waits for a body in flight.
      if !policy.isLongRunning, !isAwaited {
        isAwaited = true
        connections.beginRequest()
      }
      if policy.streamsBody { return passOn(request, head, transport) }
      self.request = request
      declaredBytes = head.headers.first(name: "content-length").flatMap(Int.init)
      state = .receiving(head, ByteBuffer())
    case (.end, .receiving(let head, let body)):
      timeouts.clear(self)
      guard let request else { return transport.close() }
      self.request = nil
      // A long-running request must not hold a body that is never read.
      let content = Content(body: policy.isLongRunning ? ByteBuffer() : body)
      respond(to: head, request, content, transport)
    case (.body(let part), .responding): incoming?.receive(.bytes(part))
    case (.end, .responding): incoming?.receive(.end)
    case (.end, .discarding(keepAlive: true)) where !transport.isHTTP2:
      state = .idle
      closeAfter(seconds: limits.idleSeconds)
    default: break
    }
  }

  private func accept(_ head: HTTPRequestHead, _ transport: any RequestTransport)
    -> any PendingRequest
  {
    let request = application.accept(head) { transport.clientAddress }
    policy = request.policy
    if let id = policy.auditID { auditID = id }
    return request
  }

  /// Tells the application of a request that it will not get to respond to.
  func report(_ request: any PendingRequest, rejectedWith response: HTTPResponse) {
    peer.future.whenSuccess { request.rejected(with: response, peer: $0) }
  }

  private func abandon(_ request: any PendingRequest) {
    report(request, rejectedWith: application.response(to: .abandoned))
  }

  func respond(
    to head: HTTPRequestHead, _ request: any PendingRequest, _ content: Content,
    _ transport: any RequestTransport
  ) {
    // The parser takes what follows a wish for another protocol for that one's, granted or not.
    let keepAlive =
      transport.isHTTP2
      || head.isKeepAlive && head.method != .CONNECT && !ForwardedHeaders.isUpgrade(head.headers)
    state = .responding(keepAlive: keepAlive, version: head.version)
    let isHead = head.method == .HEAD
    if let identity = peer.identity {
      return respond(request, content, from: identity, isHead: isHead, transport)
    }
    let bound = NIOLoopBound(self, eventLoop: transport.eventLoop)
    peer.future.whenComplete { result in
      let identity: PeerIdentity =
        switch result {
        case .success(let identity): identity
        case .failure(let error): .rejected("\(error)")
        }
      guard let transport = bound.value.transport else { return bound.value.abandon(request) }
      bound.value.respond(request, content, from: identity, isHead: isHead, transport)
    }
  }

  private func respond(
    _ request: any PendingRequest, _ content: Content, from identity: PeerIdentity, isHead: Bool,
    _ transport: any RequestTransport
  ) {
    guard case .responding(let keepAlive, let version) = state else { return abandon(request) }
    if !policy.isLongRunning {
      switch request.timeout() {
      case .milliseconds(let milliseconds): timeouts.set(self, in: .milliseconds(milliseconds))
      case .invalid(let response):
        report(request, rejectedWith: response)
        return write(response, stream: nil, version: version, isHead: isHead, keepAlive: keepAlive)
      }
    }
    guard connections.beginTask() else {
      abandon(request)
      return transport.close()
    }
    let loop = transport.eventLoop
    let isShort = policy.isShort && content.body.readableBytes <= LoopExecutor.maximumBodyBytes
    let executor = isShort ? connections.executors.executor(of: loop) : nil
    let (connections, application) = (connections, application)
    let (pendingLimit, timers) = (limits.maximumPendingStreamBytes, timeouts.streamTimers)
    let bound = NIOLoopBound((handler: self, transport: transport), eventLoop: loop)
    task = Task(executorPreference: executor) {
      defer { connections.endTask() }
      // Whoever resets streams as fast as he begins them gets no work done.
      guard !Task.isCancelled else {
        return request.rejected(with: application.response(to: .abandoned), peer: identity)
      }
      let response = await request.respond(
        body: content.body, streamed: content.streamed, peer: identity)
      let stream: ResponseStream? =
        if case .stream = response.body {
          ResponseStream(
            eventLoop: loop, timers: timers, maximumPendingBytes: pendingLimit,
            // After another protocol there is no way back to HTTP.
            closesAfterEnd: !keepAlive || response.status == .switchingProtocols)
        } else { nil }
      let write: @Sendable () -> Void = {
        let (handler, transport) = bound.value
        stream?.attach(transport)
        handler.write(
          response, stream: stream, version: version, isHead: isHead, keepAlive: keepAlive)
      }
      if loop.inEventLoop { write() } else { loop.execute(write) }
      if let stream, case .stream(let run) = response.body { await run(stream) }
    }
  }

  /// Nobody waits any longer for what the handler waits for: the rest of a request, the next one, or
  /// the answer.
  func timeIsUp() {
    guard let transport else { return }
    guard case .responding(_, let version) = state else {
      return isBodyWaiting ? refuseBody() : transport.close()
    }
    // What the task still comes to has nobody to read it.
    task?.cancel()
    write(
      application.response(to: .timeout), stream: nil, version: version, isHead: false,
      keepAlive: false)
  }

  /// Notes how the client names the request.
  ///
  /// - Returns: how long path and headers are.
  private func look(at head: HTTPRequestHead) -> Int {
    auditID = nil
    var bytes = head.uri.utf8.count
    for (name, value) in head.headers {
      bytes += name.utf8.count + value.utf8.count
      if name.utf8.count == 8, auditID == nil, !value.isEmpty, name.lowercased() == "audit-id" {
        auditID = value
      }
    }
    return bytes
  }

  /// The answer is on its way, or there will be none.
  func answered() {
    guard isAwaited else { return }
    isAwaited = false
    connections.endRequest()
  }

  func closeAfter(seconds: Int64) {
    // Writing may have ended the stream.
    if transport != nil { timeouts.set(self, in: .seconds(seconds)) }
  }

  /// The connection or the stream has ended.
  func end() {
    state = .closed
    if let request = request.take() { abandon(request) }
    leave()
    stallTimer?.cancel()
    pieces = nil
    incoming?.receive(.broken)
    incoming = nil
    task?.cancel()
    stream?.closed()
    stream = nil
  }

  /// The connection goes on without HTTP.
  func leave() {
    timeouts.clear(self)
    leaveRoom()
    answered()
    transport = nil
  }
}
