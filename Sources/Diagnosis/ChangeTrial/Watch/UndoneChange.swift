import JSONDocument
import Keyspace
import LogHistory
import LogRevert

/// An earlier change to the same objects that was undone, as by the last attempt of a pipeline.
struct UndoneChange: Sendable {
  private static let maximumKeys: Int = 64
  private static let maximumWrites: Int = 32

  /// The revision of its write.
  var revision: Revision
  /// The Unix seconds of its undo.
  var end: Int64

  /// Returns the unbroken series of undone changes that ends last, newest first. It skips the
  /// objects whose history cannot be read.
  static func series(of keys: [Key], before revision: Revision, in source: any LogSource)
    async throws -> [UndoneChange]
  {
    var latest: [UndoneChange] = []
    for key in keys.prefix(maximumKeys) {
      var filter = LogFilter()
      (filter.reference, filter.isExternalOnly) = (ObjectReference(key: key), true)
      let query = ChangeQuery(
        filter, through: revision - 1, newestFirst: true, limit: maximumWrites)
      let found: [UndoneChange]
      do {
        found = series(in: try await source.changes(query).changes.map(\.event))
      } catch let error as LogToolError where error.kind != .unavailable {
        continue
      }
      if found.first?.revision ?? 0 > latest.first?.revision ?? 0 { latest = found }
    }
    return latest
  }

  /// - Parameter writes: Those of clients to one object, newest first.
  private static func series(in writes: [LoggedEvent]) -> [UndoneChange] {
    var found: [UndoneChange] = []
    var undo: LoggedEvent?
    for write in writes {
      if write.program == RevertExecutor.userAgent {
        undo = undo ?? write
      } else if let time = undo.take()?.timeMilliseconds {
        found.append(UndoneChange(revision: write.revision, end: Int64(clamping: time / 1_000)))
      } else {
        break
      }
    }
    return found
  }
}
