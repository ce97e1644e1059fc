/// The time during which the node monitor was running, in milliseconds.
///
/// Silence is measured on this clock. It does not count the time that the process was paused or
/// starved, because the server may have been unable to accept heartbeats then.
struct MonitorClock: Sendable {
  private let maximumStep: Int64
  private var lastTick: Int64?
  private(set) var now: Int64 = 0

  /// - Parameter periodMilliseconds: The intended time between ticks.
  init(periodMilliseconds: Int64) { maximumStep = periodMilliseconds + periodMilliseconds / 2 }

  /// Advances by the time since the last tick, but at most by one and a half periods.
  mutating func tick(monotonicMilliseconds time: Int64) {
    now += min(time - (lastTick ?? time), maximumStep)
    lastTick = time
  }
}
