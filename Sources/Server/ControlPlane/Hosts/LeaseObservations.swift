/// Tells from a node's Lease whether its kubelet runs, without comparing clocks. Pure.
struct LeaseObservations: Sendable {
  enum Verdict: Sendable { case renewed, silent, undecided }

  /// A kubelet renews every ten seconds.
  private static let silence: Duration = .seconds(22)
  private static let lifetime: Duration = .seconds(90)

  private var first: [String: (version: String, time: ContinuousClock.Instant)] = [:]

  /// Compares the Lease's resource version with the first of the current series of observations.
  ///
  /// - Parameter readTime: The duration of the Lease's read. A slow store delays renewals too.
  mutating func observe(
    node: String, version: String, now: ContinuousClock.Instant, readTime: Duration = .zero
  ) -> Verdict {
    first = first.filter { now - $0.value.time < Self.lifetime + readTime * 8 }
    let start = first[node] ?? (version, now)
    first[node] = start.version == version ? start : nil
    guard start.version == version else { return .renewed }
    return now - start.time >= Self.silence + readTime * 2 ? .silent : .undecided
  }
}
