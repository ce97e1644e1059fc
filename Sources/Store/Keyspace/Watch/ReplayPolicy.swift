/// The terms on which a watch that starts before the event window may read the history.
///
/// A watch that they exclude fails with `StoreError.compacted`, and its client relists.
public struct ReplayPolicy: Sendable, Hashable {
  /// The party whose replays take turns with those of others; nil for the server's own watches.
  public var owner: [UInt8]?
  /// The most revisions that the watch may be behind; 0 allows no replay.
  public var maximumRevisions: Revision
  /// Whether the watch waits while its owner has other replays in flight, or fails.
  public var waits: Bool

  public init(owner: [UInt8]? = nil, maximumRevisions: Revision = .max, waits: Bool = true) {
    self.owner = owner
    self.maximumRevisions = maximumRevisions
    self.waits = waits
  }
}
