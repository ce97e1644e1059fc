import NIOCore

/// Tells the client of a watch now and then how far it is, so that it can go on from there.
struct WatchBookmarks {
  private let repeated: RepeatedTask
  private let last: Scheduled<Void>?

  /// Upstream's are a minute apart at the most.
  private static let delay = TimeAmount.seconds(55)
  /// How long before the end of a watch the last one comes, as upstream: what a client goes on from
  /// when it watches anew is then hardly older than the end.
  private static let secondsBeforeEnd: Int64 = 2

  /// - Parameters:
  ///   - watch: The watch to ask for its progress before each bookmark.
  ///   - timeoutSeconds: how long the watch lasts from now on.
  ///   - intervalSeconds: A shorter interval, for a client that detects silent connections.
  init(
    of session: WatchSession, watch: Watch? = nil, on loop: any EventLoop, timeoutSeconds: Int64,
    intervalSeconds: Int64?
  ) {
    let bookmark: @Sendable () -> Void = {
      watch?.deliverProgress()
      session.bookmark()
    }
    let delay = intervalSeconds.map { min(.seconds(min(max($0, 1), 60)), Self.delay) } ?? Self.delay
    repeated = loop.scheduleRepeatedTask(initialDelay: delay, delay: delay) { _ in bookmark() }
    last =
      timeoutSeconds > Self.secondsBeforeEnd
      ? loop.scheduleTask(in: .seconds(timeoutSeconds - Self.secondsBeforeEnd), bookmark) : nil
  }

  func cancel() {
    repeated.cancel()
    last?.cancel()
  }
}
