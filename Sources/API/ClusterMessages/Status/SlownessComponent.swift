/// The components of the health values that describe a slow server. It still works, so `check`
/// reports them as warnings.
public enum SlownessComponent: String, Sendable, CaseIterable {
  /// The syncs of a server's log.
  case disk = "SlowDisk"
  /// The round trip to a server.
  case link = "SlowLink"
  /// A server that is receiving a snapshot.
  case snapshot = "Snapshot"
}
