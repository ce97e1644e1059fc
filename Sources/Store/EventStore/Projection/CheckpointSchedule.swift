/// Decides when SQLite's write-ahead log is checkpointed, and when the writer waits for readers.
///
/// The log restarts only if no reader uses it, so readers that follow each other without a pause
/// starve every passive checkpoint (sqlite.org/wal.html, "Avoiding Excessively Large WAL Files").
struct CheckpointSchedule {
  enum Step: Equatable {
    case passive
    /// Holds back further writes for a bounded time, until the readers have left the log.
    case awaitReaders
  }

  /// The pages in the log after the last commit.
  var loggedPages: Int = 0 {
    didSet { if loggedPages < oldValue { waitPages = Self.tolerated(limit) } }
  }
  private let limit: Int
  private var duePages: Int
  private var waitPages: Int

  /// - Parameter first: The limit of the first checkpoint.
  init(limit: Int, first: Int) {
    (self.limit, duePages, waitPages) = (limit, first, Self.tolerated(limit))
  }

  /// Returns the size, in the unit of `limit`, up to which readers may postpone a restart.
  static func tolerated(_ limit: Int) -> Int { limit + max(1, limit / 8) }

  /// Returns the step that is due after a commit.
  mutating func next() -> Step? {
    guard loggedPages >= duePages else { return nil }
    duePages = limit
    guard loggedPages >= waitPages else { return .passive }
    // A reader that stays for long, such as a backup, costs one wait per doubling of the excess.
    waitPages = loggedPages + (loggedPages - limit)
    return .awaitReaders
  }
}
