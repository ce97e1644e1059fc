import KubernetesCore

/// The wait between two periodic requests of a host.
public struct PollingPause: Sendable, Hashable {
  public var milliseconds: Int64 = 0
  /// If set, the wait then continues until the next multiple of this interval.
  public var tick: Duration?

  /// Returns early if the task is cancelled.
  public func wait() async {
    if milliseconds > 0 { try? await Task.sleep(for: .milliseconds(milliseconds)) }
    if let tick { await Tick.next(tick) }
  }
}
