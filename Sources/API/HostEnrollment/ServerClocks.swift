import ClusterConfiguration
import Foundation

/// Decides which clocks are too far off for their servers to stay in the rotation. Pure.
public enum ServerClocks {
  /// Returns whether a server with this offset from a client's clock renews its certificate to
  /// one that the client rejects, or rejects the client's.
  public static func isSkewed(offsetSeconds: TimeInterval) -> Bool {
    abs(offsetSeconds) >= TimeInterval(RenewalPolicy.backdateSeconds)
  }

  /// Returns the servers that disagree with the largest group of clocks. The observer's group wins
  /// a tie.
  ///
  /// - Parameter offsets: Each server's clock minus the observer's, in seconds, by Raft ID.
  public static func skewed(offsets: [Int: TimeInterval]) -> Set<Int> {
    func dissenters(_ reference: TimeInterval) -> Set<Int> {
      Set(offsets.filter { isSkewed(offsetSeconds: $0.value - reference) }.keys)
    }
    return offsets.values.sorted { abs($0) < abs($1) }.map(dissenters).min { $0.count < $1.count }
      ?? []
  }
}
