import NIOCore
import NIOHTTP1

// Bodies that do not come with the heads of their requests.
extension HTTPRequestHandler {
  /// The rest of a refused request is read up to here, for the next one on the connection. As upstream.
  private static let droppedBytes = 256 * 1024

  /// Adds a chunk to the buffered body. Returns false if no body is being buffered.
  func append(_ chunk: ByteBuffer, _ transport: any RequestTransport) -> Bool {
    var body = ByteBuffer()
    guard let head = moveBody(to: &body) else { return false }
    guard body.readableBytes + chunk.readableBytes <= maximumBodyBytes else {
      refuse(application.response(to: .bodyTooLarge(limit: maximumBodyBytes)), of: head, transport)
      return true
    }
    // What trickles in is copied: a few bytes must not hold all that was read with them.
    if body.readableBytes == 0, place == nil {
      body = chunk
    } else {
      body.writeImmutableBuffer(chunk)
    }
    state = .receiving(head, body)
    return true
  }

  /// Leaves `body` with the only reference to the buffered bytes, and the handler idle.
  @inline(never) private func moveBody(to body: inout ByteBuffer) -> HTTPRequestHead? {
    guard case .receiving(let head, let buffered) = state else { return nil }
    (body, state) = (buffered, .idle)
    return head
  }

  /// Nothing more is there to read for now.
  func readComplete() {
    // Once for each request: a body that trickles in must end at some time as well.
    guard case .receiving(let head, let body) = state, !timeout.isSet else { return }
    closeAfter(seconds: limits.bodySeconds)
    if body.storageCapacity > 2 * body.readableBytes {
      // A few bytes must not hold all that was read with them.
      state = .receiving(head, ByteBuffer(bytes: body.readableBytesView))
    }
    awaitBody()
  }

  private func awaitBody() {
    guard place == nil, case .receiving(let head, _) = state, let transport else { return }
    let room = connections.rooms.room(of: transport.eventLoop)
    // Who expects to be told to go on is told first whether that makes sense.
    if let declaredBytes, !head.headers.contains(name: "expect"),
      let short = room.takeShort(declaredBytes)
    {
      place = short
      return
    }
    guard let identity = peer.identity else {
      let bound = NIOLoopBound(self, eventLoop: transport.eventLoop)
      return peer.future.whenSuccess { _ in bound.value.awaitBody() }
    }
    guard let request else { return }
    switch request.decideEarly(peer: identity) {
    case .answer(let response): refuse(response, of: head, transport)
    case .takeBody(let user):
      guard declaredBytes ?? 0 <= maximumBodyBytes else {
        return refuse(
          application.response(to: .bodyTooLarge(limit: maximumBodyBytes)), of: head, transport)
      }
      room.enter(self, user: user)
    }
  }

  /// There is room for the body.
  func takeBody() {
    guard case .long = place, case .receiving(let head, _) = state, let transport else { return }
    answerExpectation(head, transport)
    // Writing may have ended the connection.
    self.transport?.readOn()
  }

  /// There is no room, and too many wait for some.
  func refuseBody() {
    guard case .receiving(let head, _) = state, let transport else { return }
    refuse(application.response(to: .tooManyBodies), of: head, transport)
  }

  /// Whether the client has to wait with the body.
  var isBodyWaiting: Bool {
    if case .waiting = place { true } else { false }
  }

  /// How much of the body the client may still send; nil: as much as is taken, where it is passed on.
  var bytesToCome: Int? {
    if incoming != nil { return nil }
    guard place != nil, !isBodyWaiting, case .receiving(_, let body) = state else { return 0 }
    // One more tells a body that is too large.
    return (declaredBytes ?? maximumBodyBytes + 1) - body.readableBytes
  }

  /// The body is no longer needed, or there is none to come.
  func leaveRoom() {
    guard let place, let transport else { return }
    self.place = nil
    connections.rooms.room(of: transport.eventLoop).leave(place)
    // What is left is dropped, for the next request. One that waited may not have read on yet.
    if case .short = place { return }
    transport.readOn()
  }

  /// Answers before the request is complete, and drops the rest of it.
  ///
  /// - Parameter isBroken: where a connection of HTTP/1.1 goes on can't be told for sure.
  func refuse(
    _ response: HTTPResponse, of head: HTTPRequestHead, _ transport: any RequestTransport,
    isBroken: Bool = false
  ) {
    // Who was not told to go on may send the next request instead of the body.
    let isShort =
      declaredBytes ?? .max <= Self.droppedBytes && !head.headers.contains(name: "expect")
    let keepAlive = transport.isHTTP2 || head.isKeepAlive && isShort && !isBroken
    if let request = request.take() { report(request, rejectedWith: response) }
    state = .responding(keepAlive: keepAlive, version: head.version)
    write(
      response, stream: nil, version: head.version, isHead: head.method == .HEAD,
      keepAlive: keepAlive)
  }
}
