import Keyspace
import Synchronization

/// The store reads that a result depends on. The result is valid while they give the same revisions.
struct ReadSet: Sendable {
  enum Read: Sendable {
    /// The revision is 0 for a missing key.
    case key(Key, revision: Revision)
    case prefix(Key, revisions: [Revision])
  }

  var reads: [Read] = []

  func isCurrent(in state: any KeyspaceReader) -> Bool {
    reads.allSatisfy { read in
      switch read {
      case .key(let key, let revision):
        (state.get(key)?.modRevision ?? 0) == revision
      case .prefix(let prefix, let revisions):
        state.entries(prefix: prefix).elementsEqual(revisions) { $0.modRevision == $1 }
      }
    }
  }
}

/// Collects the reads of one computation.
final class ReadRecorder: Sendable {
  private let recorded: Mutex<ReadSet?> = Mutex(ReadSet())

  /// The reads so far; `nil` if the computation had an input that is not a store read.
  var readSet: ReadSet? { recorded.withLock { $0 } }

  func record(_ read: ReadSet.Read) { recorded.withLock { $0?.reads.append(read) } }

  func invalidate() { recorded.withLock { $0 = nil } }
}
