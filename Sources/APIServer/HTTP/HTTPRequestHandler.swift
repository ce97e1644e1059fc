import HTTPRelay
import KubernetesAPI
import NIOCore
import NIOHTTP1

/// Answers a request; the seam between the event loops and everything else.
typealias RequestResponder = @Sendable (APIRequest) async -> APIResponse

/// Whether the body of a request is to be passed on as it comes, instead of being read whole.
typealias StreamedRequests = @Sendable (RequestInfo) -> Bool

/// Reads requests of one HTTP/1.1 connection or one HTTP/2 stream, with bounds on size and time,
/// and writes what the responder answers. Crosses into a task once for each request.
final class HTTPRequestHandler {
  enum State {
    case idle
    case receiving(HTTPRequestHead, ByteBuffer)
    /// The request was answered before it was complete; the rest is dropped.
    case discarding(keepAlive: Bool)
    case responding(keepAlive: Bool, version: HTTPVersion)
    case closed
  }

  private let responder: RequestResponder
  private let isStreamed: StreamedRequests
  let limits: HTTPLimits
  let peer: ConnectionPeer
  let timeouts: RequestTimeouts
  let connections: OpenConnections
  /// Whether a stop of the server waits for the answer.
  private var isAwaited = false
  var state = State.idle
  /// What the head asks for, until the request is complete.
  var request: APIRequest?
  /// By which the client tells its request from others, if it does.
  private(set) var auditID: String?
  /// How long the body is, where the head says it.
  private(set) var declaredBytes: Int?
  /// The limit for the body of the current request.
  private(set) var maximumBodyBytes: Int = 0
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
  var isKeptAlive = false
  /// While pieces wait for the client to take those before.
  var stallTimer: Scheduled<Void>?

  init(
    responder: @escaping RequestResponder, isStreamed: @escaping StreamedRequests,
    peer: ConnectionPeer, timeouts: RequestTimeouts,
    limits: HTTPLimits, connections: OpenConnections
  ) {
    self.responder = responder
    self.isStreamed = isStreamed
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
    switch (part, state) {
    case (.head(var head), .idle):
      timeouts.clear(self)
      isReceived = false
      let headerBytes = look(at: head)
      do throws(APIStatus) {
        if !transport.isHTTP2 { try HTTP1Heads.settle(&head) }
        guard headerBytes <= limits.maximumHeaderBytes else {
          throw .tooLargeHeaders(limit: limits.maximumHeaderBytes)
        }
      } catch {
        return refuse(APIResponse(error), of: head, transport, isBroken: true)
      }
      let request = APIRequest(head: head, routes: connections.routes)
      if isStreamed(request.info) { return passOn(request, head, transport) }
      self.request = request
      maximumBodyBytes =
        request.info.isPublicPath ? NonResourceRoute.maximumPublicBodyBytes : limits.maximumBodyBytes
      declaredBytes = head.headers.first(name: "content-length").flatMap(Int.init)
      state = .receiving(head, ByteBuffer())
    case (.body(var part), .receiving(let head, var body)):
      state = .idle  // Gives up the reference, so that appending does not copy.
      guard body.readableBytes + part.readableBytes <= maximumBodyBytes else {
        return refuse(
          APIResponse(.tooLargeBody(limit: maximumBodyBytes)), of: head, transport)
      }
      // What trickles in is copied: a few bytes must not hold all that was read with them.
      if body.readableBytes == 0, place == nil {
        body = part
      } else {
        body.writeBuffer(&part)
      }
      state = .receiving(head, body)
    case (.end, .receiving(let head, let body)):
      timeouts.clear(self)
      guard var request else { return transport.close() }
      self.request = nil
      request.body = body
      respond(to: head, request, transport)
    case (.body(let part), .responding): incoming?.receive(.bytes(part))
    case (.end, .responding): incoming?.receive(.end)
    case (.end, .discarding(keepAlive: true)) where !transport.isHTTP2:
      state = .idle
      closeAfter(seconds: limits.idleSeconds)
    default: break
    }
  }

  func respond(
    to head: HTTPRequestHead, _ request: APIRequest, _ transport: any RequestTransport
  ) {
    // The parser takes what follows a wish for another protocol for that one's, granted or not.
    let keepAlive =
      transport.isHTTP2
      || head.isKeepAlive && head.method != .CONNECT && !ForwardedHeaders.isUpgrade(head.headers)
    state = .responding(keepAlive: keepAlive, version: head.version)
    if !request.info.isLongRunning, !isAwaited {
      isAwaited = true
      connections.beginRequest()
    }
    let isHead = head.method == .HEAD
    if let identity = peer.identity {
      return respond(request, from: identity, isHead: isHead, transport)
    }
    let bound = NIOLoopBound(self, eventLoop: transport.eventLoop)
    peer.future.whenComplete { result in
      let identity: PeerIdentity =
        switch result {
        case .success(let identity): identity
        case .failure(let error): PeerIdentity(.rejected("\(error)"))
        }
      guard let transport = bound.value.transport else { return }
      bound.value.respond(request, from: identity, isHead: isHead, transport)
    }
  }

  private func respond(
    _ request: APIRequest, from identity: PeerIdentity, isHead: Bool,
    _ transport: any RequestTransport
  ) {
    guard case .responding(let keepAlive, let version) = state else { return }
    var request = request
    request.peer = identity
    do throws(APIStatus) {
      try setDeadline(&request)
    } catch {
      return write(
        APIResponse(error), stream: nil, version: version, isHead: isHead, keepAlive: keepAlive)
    }
    guard connections.beginTask() else { return transport.close() }
    let loop = transport.eventLoop
    let executor = LoopExecutor.takes(request) ? connections.executors.executor(of: loop) : nil
    let (connections, responder) = (connections, responder)
    let pendingLimit = limits.maximumPendingStreamBytes
    let bound = NIOLoopBound((handler: self, transport: transport), eventLoop: loop)
    task = Task(executorPreference: executor) { [request] in
      defer { connections.endTask() }
      // Whoever resets streams as fast as he begins them gets no work done.
      guard !Task.isCancelled else { return }
      let response = await responder(request)
      let stream: ResponseStream? =
        if case .stream = response.body {
          ResponseStream(
            eventLoop: loop, maximumPendingBytes: pendingLimit,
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

  /// - Throws: 400 where the client asks for a time that is none.
  private func setDeadline(_ request: inout APIRequest) throws(APIStatus) {
    guard !request.info.isLongRunning else {
      // Nobody reads it, and it would be there as long as the client wishes.
      if request.body.readableBytes > 0 { request.body = ByteBuffer() }
      return
    }
    let milliseconds = try RequestDeadline.milliseconds(request.query["timeout"])
    timeouts.set(self, in: .milliseconds(milliseconds))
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
      APIResponse(RequestDeadline.timeout), stream: nil, version: version, isHead: false,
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
