import NIOCore
import Synchronization

/// One HTTP/2 connection, shared by requests and watches on any thread.
final class HTTP2Connection: Sendable {
  /// The streams that callers have reserved, against the server's limit.
  final class Capacity: Sendable {
    private struct State {
      var reserved: Int = 0
      /// SETTINGS_MAX_CONCURRENT_STREAMS.
      var limit: Int = .max
      var isDraining: Bool = false
    }

    private let state: Mutex<State> = Mutex(State())

    var isDraining: Bool { state.withLock { $0.isDraining } }

    func setLimit(_ limit: Int) { state.withLock { $0.limit = limit } }
    func drain() { state.withLock { $0.isDraining = true } }
    func release() { state.withLock { $0.reserved -= 1 } }

    /// Returns false if the connection is full or draining; otherwise `release` must follow.
    func reserve() -> Bool {
      state.withLock { state in
        guard !state.isDraining, state.reserved < state.limit else { return false }
        state.reserved += 1
        return true
      }
    }
  }

  /// The credentials that the connection was opened with.
  let tls: ClientTLS?
  let capacity: Capacity
  let opened: NIODeadline = .now()
  private let channel: any Channel
  private let handler: NIOLoopBound<HTTP2Multiplexer>

  /// On the channel's event loop only.
  init(channel: any Channel, tls: ClientTLS?, handler: HTTP2Multiplexer) {
    self.channel = channel
    self.tls = tls
    capacity = handler.capacity
    self.handler = NIOLoopBound(handler, eventLoop: channel.eventLoop)
  }

  /// Starts no further stream, and closes the connection after the last one.
  ///
  /// - Parameter endingWatches: Ends watches as the server would, so that they resume elsewhere.
  func drain(endingWatches: Bool) {
    capacity.drain()
    guard channel.isActive else { return }
    channel.eventLoop.execute { self.handler.value.drain(endingWatches: endingWatches) }
  }

  /// Runs one exchange on a reserved stream; cancelling the task resets only that stream.
  func perform(_ request: HTTPExchange.Request) async throws -> HTTPAnswer {
    try Task.checkCancellation()
    let exchange = HTTPExchange(request, promise: channel.eventLoop.makePromise())
    let response = exchange.promise.futureResult
    channel.eventLoop.execute { self.handler.value.start(exchange) }
    return try await withTaskCancellationHandler {
      try await response.get()
    } onCancel: {
      channel.eventLoop.execute { self.handler.value.cancel(response) }
    }
  }
}
