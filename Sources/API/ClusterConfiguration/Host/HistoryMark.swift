/// A place in a cluster's history: the IDs of all servers that have voted so far.
///
/// The set only grows. A server from the past can serve only with an earlier membership, and its own
/// writes raise its revision but not this set.
public struct HistoryMark: Sendable, Hashable, Codable {
  /// The position of a server's history relative to a mark.
  public enum Position: Sendable, Hashable {
    case current
    case behind
    /// Each of the two has a voter that the other never had.
    case diverged
  }

  /// The cluster ID. A restore or a recovery starts a new history.
  public var cluster: String
  /// Ascending.
  public var voters: [Int]
  /// Shows that a server issued the mark; see `HistoryKey`.
  public var signature: String = ""

  public init(cluster: String, voters: Set<Int>) {
    self.cluster = cluster
    self.voters = voters.sorted()
  }

  /// Returns the position of a history. Clusters with different IDs are ordered by their epochs
  /// instead, and so count as current here.
  public func position(of history: HistoryMark) -> Position {
    let others = Set(history.voters)
    guard history.cluster == cluster, !others.isSuperset(of: voters) else { return .current }
    return others.isSubset(of: voters) ? .behind : .diverged
  }

  /// Returns the mark that a host keeps after a response, which has none from an earlier release.
  public static func newest(seen: HistoryMark?, received: HistoryMark?) -> HistoryMark? {
    guard let seen, let received else { return received ?? seen }
    return seen.position(of: received) == .current ? received : seen
  }
}
