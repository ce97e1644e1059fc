import HTTPServing
import NIOCore

/// The times at which a watch reports its progress, so that its client can resume from there.
struct BookmarkSchedule: Sendable {
  /// Upstream's bookmarks are at most a minute apart.
  private static let longestIntervalSeconds: Int64 = 55
  /// As upstream, so that a client resumes from a revision that is hardly older than the timeout.
  private static let timeBeforeEnd: TimeAmount = .seconds(2)

  private let interval: TimeAmount
  /// The offset of the bookmarks from the multiples of `interval`; nil to count from the start.
  private let phase: Int64?

  /// - Parameters:
  ///   - intervalSeconds: A shorter interval, for a client that detects silent connections.
  ///   - user: The bookmarks of all watches of one node coincide, and so share one write.
  init(intervalSeconds: Int64?, user: UserInfo) {
    let interval = TimeAmount.seconds(
      min(max(intervalSeconds ?? .max, 1), Self.longestIntervalSeconds))
    self.interval = interval
    phase = NodeIdentity.nodeName(of: user).map {
      Int64($0.hashValue.magnitude % UInt(interval.nanoseconds))
    }
  }

  /// Returns the time of the next bookmark of a watch that times out at `end`, if it has one more.
  func next(after now: NIODeadline, end: NIODeadline) -> NIODeadline? {
    let period = interval.nanoseconds
    let passed = phase.map { (Int64(now.uptimeNanoseconds) + period - $0) % period } ?? 0
    let (regular, last) = (now + .nanoseconds(period - passed), end - Self.timeBeforeEnd)
    if now < last { return min(regular, last) }
    return regular < end ? regular : nil
  }

  /// Calls `send` on the stream's event loop for each bookmark, until the stream ends.
  func run(on stream: ResponseStream, end: NIODeadline, send: @escaping @Sendable () -> Void) {
    guard let due = next(after: stream.eventLoop.now, end: end) else { return }
    stream.schedule(at: due) {
      send()
      run(on: stream, end: end, send: send)
    }
  }
}

extension BookmarkSchedule {
  init(of call: ResourceCall) {
    self.init(
      intervalSeconds: call.request.query["bookmarkSeconds"].flatMap(Int64.init),
      user: call.context.user)
  }
}
