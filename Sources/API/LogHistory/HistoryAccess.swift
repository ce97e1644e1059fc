import Keyspace

/// The part of the history that a caller may see.
public protocol HistoryAccess: Sendable {
  /// Returns the first revision from which the versions of `key` are visible; nil if none is.
  func firstVisibleRevision(of key: Key) -> Revision?
  /// Whether the values of a visible Secret are returned instead of being redacted.
  func revealsSecret(_ key: Key, at revision: Revision) -> Bool
  /// Whether the names and printer columns of the CRD `name` are visible.
  func revealsDefinition(_ name: String) -> Bool
}

extension HistoryAccess {
  func permits(_ key: Key, at revision: Revision) -> Bool {
    firstVisibleRevision(of: key).map { $0 <= revision } ?? false
  }
}

/// The access of a user who can read the data directory.
public struct UnrestrictedAccess: HistoryAccess {
  private let showsSecrets: Bool

  public init(showsSecrets: Bool) { self.showsSecrets = showsSecrets }

  public func firstVisibleRevision(of key: Key) -> Revision? { 0 }
  public func revealsSecret(_ key: Key, at revision: Revision) -> Bool { showsSecrets }
  public func revealsDefinition(_ name: String) -> Bool { true }
}
