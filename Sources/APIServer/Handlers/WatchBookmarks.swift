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
  ///   - timeoutSeconds: how long the watch lasts from now on.
  ///   - intervalSeconds: A shorter interval, for a client that detects silent connections.
  init(
    of session: WatchSession, on loop: any EventLoop, timeoutSeconds: Int64, intervalSeconds: Int64?
  ) {
    let delay = intervalSeconds.map { min(.seconds(min(max($0, 1), 60)), Self.delay) } ?? Self.delay
    repeated = loop.scheduleRepeatedTask(initialDelay: delay, delay: delay) { _ in
      session.bookmark()
    }
    last =
      timeoutSeconds > Self.secondsBeforeEnd
      ? loop.scheduleTask(in: .seconds(timeoutSeconds - Self.secondsBeforeEnd)) {
        session.bookmark()
      } : nil
  }

  func cancel() {
    repeated.cancel()
    last?.cancel()
  }
}
