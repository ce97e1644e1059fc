/// The Retry-After of one queue, which follows its rate of rejections as upstream's does. Pure.
///
/// It is revised once per second, from the rejections within its own length. Three per second
/// double it, at most once within that length, and fewer than one take a second off.
struct RetryAfter: Sendable {
  private static let maximumSeconds: Int = 32

  private var seconds: Int = 1
  private var lastIncrease: Int?
  /// The seconds with rejections, oldest first; at most `maximumSeconds` and the current one.
  private var history: [(second: Int, count: Int)] = []

  /// Records a rejection, and returns the seconds that its client must wait.
  mutating func reject(atSecond now: Int) -> Int {
    if history.last?.second == now {
      history[history.count - 1].count += 1
      return seconds
    }
    history.removeAll { now - $0.second > Self.maximumSeconds }
    let recent = history.reduce(0) { now - $1.second <= seconds ? $0 + $1.count : $0 }
    if recent >= 3 * seconds, lastIncrease.map({ now - $0 >= seconds }) ?? true {
      (seconds, lastIncrease) = (min(2 * seconds, Self.maximumSeconds), now)
    } else if recent < seconds {
      seconds = max(1, seconds - 1)
    }
    history.append((now, 1))
    return seconds
  }
}
