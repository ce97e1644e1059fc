import NIOCore
import NIOHTTP1

// How answers go out: whole, piece by piece as the client takes them, or as a stream.
extension HTTPRequestHandler {
  /// How long a client that is still sending may take to read its answer.
  private static let lingerSeconds: Int64 = 2

  /// Writes the answer, or begins to.
  func write(
    _ response: HTTPResponse, stream: ResponseStream?, version: HTTPVersion, isHead: Bool,
    keepAlive: Bool
  ) {
    guard case .responding = state, let transport else {
      stream?.closed()
      if case .upgraded(let exchange, _) = response.body { exchange.cancel() }
      return
    }
    timeouts.clear(self)
    leaveRoom()
    var headers = response.headers
    // What is left of a request that was answered early is not waited for; and the client of a server
    // that stops finds another one.
    let keepAlive =
      keepAlive && incoming?.isComplete ?? true
      && (transport.isHTTP2 || !connections.isLeaving)
    if !keepAlive, !transport.isHTTP2, response.status != .switchingProtocols {
      headers.replaceOrAdd(name: "Connection", value: "close")
    }
    if case .bytes(let bytes) = response.body, response.status != .notModified {
      headers.replaceOrAdd(
        name: "Content-Length", value: String(bytes.count + (response.endsLine ? 1 : 0)))
    }
    stamp(&headers, of: response, transport)
    let head = HTTPResponseHead(version: version, status: response.status, headers: headers)
    transport.write(.head(head), promise: nil)
    switch response.body {
    case .bytes where isHead, .pieces where isHead: end(keepAlive: keepAlive, transport)
    case .bytes(let bytes) where bytes.count < ResponsePieces.chunkBytes:
      if !bytes.isEmpty || response.endsLine {
        var buffer = ByteBuffer()
        buffer.reserveCapacity(bytes.count + 1)
        buffer.writeBytes(bytes)
        if response.endsLine { buffer.writeInteger(UInt8(ascii: "\n")) }
        transport.write(.body(.byteBuffer(buffer)), promise: nil)
      }
      end(keepAlive: keepAlive, transport)
    case .bytes(let bytes):
      write(ResponsePieces(bytes, endsLine: response.endsLine), keepAlive: keepAlive)
    case .pieces(let pieces): write(pieces, keepAlive: keepAlive)
    case .stream:
      if response.status == .switchingProtocols { transport.takeMessages() }
      transport.flush()
      self.stream = stream
      let eventLoop = transport.eventLoop
      let bound = NIOLoopBound(self, eventLoop: eventLoop)
      let ended: @Sendable () -> Void = {
        let handler = bound.value
        guard case .responding = handler.state else { return }
        handler.stream = nil
        handler.finished(keepAlive: keepAlive)
        // As long as a connection of HTTP/1.1 would wait for the next request.
        handler.endStream(after: handler.limits.idleSeconds)
      }
      stream?.onClose {
        if eventLoop.inEventLoop { ended() } else { eventLoop.execute(ended) }
      }
      stream?.open()
    case .upgraded(let exchange, let codec):
      // From here on the connection is none of HTTP's.
      state = .closed
      transport.write(.end(nil), promise: nil)
      transport.flush()
      transport.handOver(to: exchange, through: codec())
    }
  }

  /// Says when the answer was given, and to which request.
  private func stamp(
    _ headers: inout HTTPHeaders, of response: HTTPResponse, _ transport: any RequestTransport
  ) {
    var (hasID, hasDate) = (false, false)
    switch response.body {
    case .bytes, .pieces: break
    // A backend has said so itself.
    case .stream:
      hasID = headers.contains(name: "Audit-Id")
      hasDate = headers.contains(name: "Date")
    case .upgraded: return
    }
    guard response.status != .switchingProtocols else { return }
    if auditID == nil, !hasID, !hasDate, transport.stampHead() { return }
    if !hasID { headers.add(name: "Audit-Id", value: auditID ?? timeouts.stamps.id()) }
    if !hasDate { headers.add(name: "Date", value: timeouts.stamps.date) }
  }

  private func end(keepAlive: Bool, _ transport: any RequestTransport) {
    // Before the end is written, which may bring in the connection's next request, or end the stream.
    finished(keepAlive: keepAlive)
    let closes = !keepAlive && !transport.isHTTP2
    guard closes || !transport.isWritable else {
      transport.write(.end(nil), promise: nil)
      transport.flush()
      return endStream(after: limits.stallSeconds)
    }
    // A client that takes nothing must not hold the answer for ever.
    let bound = NIOLoopBound(transport, eventLoop: transport.eventLoop)
    let stall = transport.eventLoop.scheduleTask(in: .seconds(limits.stallSeconds)) {
      bound.value.close()
    }
    let written = transport.eventLoop.makePromise(of: Void.self)
    written.futureResult.whenComplete { _ in
      stall.cancel()
      if closes { bound.value.closeOutput() }
    }
    transport.write(.end(nil), promise: written)
    transport.flush()
  }

  private func write(_ pieces: ResponsePieces, keepAlive: Bool) {
    isKeptAlive = keepAlive
    self.pieces = pieces
    // A burst of responses must not hold the loop for the first slice of each.
    guard timeouts.turns.isScheduled, let loop = transport?.eventLoop else { return writeOn() }
    timeouts.turns.enqueue(self, after: .zero, on: loop)
  }

  /// Writes a long answer as long as the client takes it; to be called again when it does.
  func writeOn() {
    guard turn == .idle, let pieces, let transport else { return }
    stallTimer.take()?.cancel()
    let loop = transport.eventLoop
    let start = loop.now
    while transport.isWritable {
      guard let piece = pieces.next() else {
        self.pieces = nil
        return end(keepAlive: isKeptAlive, transport)
      }
      if piece.readableBytes > 0 {
        // A flush can call this method again.
        turn = .writing
        transport.write(counted: piece)
        transport.flush()
        turn = .idle
      }
      // Writing may have ended the connection.
      if self.pieces == nil { return }
      let used = loop.now - start
      if used >= ResponseTurns.slice { return timeouts.turns.enqueue(self, after: used, on: loop) }
    }
    // A client that takes nothing for so long holds a state of the store for nobody.
    let bound = NIOLoopBound(transport, eventLoop: transport.eventLoop)
    stallTimer = transport.eventLoop.scheduleTask(in: .seconds(limits.stallSeconds)) {
      bound.value.close()
    }
  }

  /// An answer of HTTP/2 that is written, and whose stream is open still, waits for the client's window.
  private func endStream(after seconds: Int64) {
    if transport?.isHTTP2 ?? false, !timeout.isSet { closeAfter(seconds: seconds) }
  }

  private func finished(keepAlive: Bool) {
    task = nil
    answered()
    if let incoming {
      self.incoming = nil
      incoming.discard()
    }
    let isHTTP2 = transport?.isHTTP2 ?? true
    guard isReceived else {
      state = .discarding(keepAlive: keepAlive)
      return closeAfter(
        seconds: keepAlive && !isHTTP2 ? limits.bodySeconds : Self.lingerSeconds)
    }
    guard keepAlive, !isHTTP2 else {
      state = .closed
      // An HTTP/2 stream closes by itself once both sides have ended. A client of HTTP/1.1 gets a
      // moment to read the answer.
      if !isHTTP2 { closeAfter(seconds: Self.lingerSeconds) }
      return
    }
    state = .idle
    closeAfter(seconds: limits.idleSeconds)
  }
}
