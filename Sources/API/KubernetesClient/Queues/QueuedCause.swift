/// The event for which a key is queued. Of two causes, a write names the greater.
///
/// Any other event outranks a fallback, and among equals the newer revision wins.
struct QueuedCause: Sendable, Hashable, Comparable {
  /// The revision of the event; 0 if there is none.
  let revision: UInt64
  /// Whether the event rarely makes a write necessary; see `WorkQueue.wake(_:by:)`.
  let isFallback: Bool

  static let unknown: QueuedCause = QueuedCause(0)

  /// Creates the cause `revision` or, if that is 0, the fallback.
  init(_ revision: UInt64, fallback: UInt64 = 0) {
    self.revision = revision == 0 ? fallback : revision
    isFallback = revision == 0
  }

  static func < (left: Self, right: Self) -> Bool {
    left.isFallback == right.isFallback ? left.revision < right.revision : left.isFallback
  }
}
