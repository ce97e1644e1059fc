import NIOCore

/// Collects or streams the response of one exchange, for either protocol.
///
/// Confined to the connection's event loop. The owner calls either `finish` or `fail`, once.
final class ResponseReader {
  /// The largest body that is collected: a full list of a big cluster.
  static let maximumBodyBytes: Int = 512 << 20

  let exchange: HTTPExchange
  private let start: NIODeadline = .now()
  /// When the last part of this response arrived, or else when the request was sent.
  var lastRead: NIODeadline
  private var response: HTTPAnswer?
  private var isStreaming: Bool = false

  init(_ exchange: HTTPExchange) {
    self.exchange = exchange
    lastRead = start
  }

  var request: HTTPExchange.Request { exchange.request }
  var hasHead: Bool { response != nil }
  private var end: NIODeadline { (request.extendsOnProgress ? lastRead : start) + request.timeout }

  /// The time at which `expiry` returns a failure unless more of the response arrives.
  var deadline: NIODeadline {
    min(end, request.silenceTimeout.map { lastRead + $0 } ?? .distantFuture)
  }

  func expiry(at now: NIODeadline) -> HTTPFailure? {
    if now >= end { return .timedOut(seconds: request.timeout.wholeSeconds) }
    guard let silence = request.silenceTimeout, now >= lastRead + silence else { return nil }
    return .silent(seconds: silence.wholeSeconds)
  }

  /// Ignores informational responses and trailers.
  func receive(head: HTTPAnswer) {
    guard response == nil, head.status >= 200 else { return }
    response = head
    isStreaming = request.receive != nil && head.status < 300
  }

  func receive(body chunk: ByteBuffer) throws {
    if isStreaming {
      try request.receive?(chunk)
      return
    }
    guard (response?.body.count ?? 0) + chunk.readableBytes <= Self.maximumBodyBytes else {
      throw HTTPFailure.tooLarge(limitBytes: Self.maximumBodyBytes)
    }
    chunk.withUnsafeReadableBytes { response?.body.append(contentsOf: $0) }
  }

  /// Marks the end of one read from the socket.
  func flush() throws {
    if isStreaming { try request.receive?(nil) }
  }

  func finish() {
    guard let response else { return fail(HTTPFailure.lost("the response has no status")) }
    do { try flush() } catch { return fail(error) }
    exchange.promise.succeed(response)
  }

  func fail(_ error: any Error) { exchange.promise.fail(error) }
}

extension TimeAmount {
  var wholeSeconds: Int64 { nanoseconds / 1_000_000_000 }
}
