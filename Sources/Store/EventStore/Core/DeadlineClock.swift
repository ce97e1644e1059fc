/// The clock of the pending requests' deadlines, whose timeout changes while they wait.
///
/// Each tick uses up its share of the timeout that applies to it. Deadlines therefore keep the order
/// of their requests, and a longer timeout also helps the requests that are already waiting.
struct DeadlineClock: Sendable {
  private static let wholeTimeout: Int = 1 << 30

  private(set) var now: Int = 0

  /// The deadline of a request that begins now.
  var deadline: Int { now + Self.wholeTimeout }

  mutating func tick(timeoutTicks: Int) {
    let ticks = max(1, timeoutTicks)
    now += (Self.wholeTimeout + ticks - 1) / ticks
  }
}
