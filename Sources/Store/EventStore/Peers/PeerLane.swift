import NIOCore

/// A second connection to a peer for the messages without entries, so that heartbeats, votes and
/// reads never queue behind a large entry. While it is down, they take the first connection.
///
/// `@unchecked Sendable`: after `init`, everything runs on `eventLoop`, which is checked.
final class PeerLane: @unchecked Sendable {
  private static let retryDelay: TimeAmount = .seconds(1)

  private let eventLoop: any EventLoop
  private let dial: @Sendable () -> EventLoopFuture<any Channel>
  private var isClosed: Bool = false
  private var retry: Scheduled<Void>?
  private(set) var channel: (any Channel)?

  /// Connects at once, and again after each failure until `close`.
  init(eventLoop: any EventLoop, dial: @escaping @Sendable () -> EventLoopFuture<any Channel>) {
    self.eventLoop = eventLoop
    self.dial = dial
    connect()
  }

  func close() {
    eventLoop.preconditionInEventLoop()
    isClosed = true
    retry?.cancel()
    channel?.close(promise: nil)
  }

  private func connect() {
    eventLoop.preconditionInEventLoop()
    dial().flatMap { [self] channel in
      eventLoop.preconditionInEventLoop()
      self.channel = channel
      if isClosed { channel.close(promise: nil) }
      return channel.closeFuture
    }
    .whenComplete { [self] _ in
      eventLoop.preconditionInEventLoop()
      channel = nil
      guard !isClosed else { return }
      retry = eventLoop.scheduleTask(in: Self.retryDelay) { [self] in connect() }
    }
  }
}
