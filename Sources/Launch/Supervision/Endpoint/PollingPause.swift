import KubernetesCore

/// The wait between two periodic requests of a host.
public struct PollingPause: Sendable, Hashable {
  public var milliseconds: Int64 = 0
  /// If set, the wait then continues until the next multiple of this interval.
  public var tick: Duration?

  /// Returns the wait until the next end of this pause, had it repeated for `elapsed` milliseconds.
  func remainder(after elapsed: Int64) -> PollingPause {
    guard milliseconds > 0 else { return self }
    return PollingPause(milliseconds: milliseconds - elapsed % milliseconds, tick: tick)
  }

  /// Returns early if the task is cancelled.
  public func wait() async {
    if milliseconds > 0 { try? await Task.sleep(for: .milliseconds(milliseconds)) }
    if let tick { await Tick.next(tick) }
  }
}
