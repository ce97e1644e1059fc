import EventStore
import Keyspace

/// The extent of a stream that has a full backup, and the rules that select a stream to restore.
struct StreamSummary: Sendable, Hashable {
  let id: StreamID
  /// Oldest first; never empty.
  let fulls: [StreamObject]
  /// The object with the highest revision.
  let head: StreamObject
  /// The object with the latest time.
  private let latest: StreamObject

  init?(id: StreamID, fulls: [StreamObject], newestBatch: StreamObject?) {
    guard let full = fulls.last else { return nil }
    let batch = newestBatch ?? full
    self.id = id
    self.fulls = fulls
    head = batch.revision > full.revision ? batch : full
    latest = batch.timeMilliseconds > full.timeMilliseconds ? batch : full
  }

  private var start: UInt64 { fulls[0].timeMilliseconds }
  private var end: UInt64 { latest.timeMilliseconds }

  /// The ID, the times and the revisions, for the user.
  var line: String {
    "\(id)  \(fulls[0].time) to \(latest.time), revisions \(fulls[0].revision) to \(head.revision)"
  }

  /// Returns the stream that was current at `moment`.
  ///
  /// - Throws: If the user must choose, because clusters wrote concurrently or are unrelated.
  static func select(
    from streams: [StreamSummary], at moment: StoreRestore.Moment, named name: String?, url: String
  ) throws(BackupError) -> StreamSummary {
    func failure(_ cause: String) -> BackupError {
      let lines = streams.sorted { $0.start < $1.start }.map { "\n  \($0.line)" }
      return BackupError("\(url) \(cause); select one with --s3-stream:\(lines.joined())")
    }
    guard let first = streams.min(by: { $0.start < $1.start }) else {
      throw BackupError("\(url) has no full backup; check the bucket and the prefix")
    }
    if let name {
      guard let named = streams.first(where: { $0.id.description == name }) else {
        throw failure("has no stream \(name.debugDescription)")
      }
      return named
    }
    guard streams.allSatisfy({ $0.id.family == first.id.family }) else {
      throw failure("has streams of unrelated clusters")
    }
    let candidates: [StreamSummary]
    switch moment {
    case .newest: candidates = current(among: streams, at: .max)
    case .time(let time): candidates = current(among: streams, at: time)
    case .revision(let revision):
      let reaching = streams.filter { $0.head.revision >= revision }
      let containing = reaching.filter { $0.fulls[0].revision <= revision }
      // Otherwise the next full backup's history may have it, or the newest stream reports its end.
      let closest =
        reaching.min { $0.fulls[0].revision < $1.fulls[0].revision }
        ?? streams.max { $0.head.revision < $1.head.revision }
      candidates = containing.isEmpty ? [closest ?? first] : containing
    }
    guard candidates.count <= 1 else {
      throw failure("has streams of clusters that ran at the same time")
    }
    return candidates.first ?? first
  }

  /// Returns the last stream that began by `time`, and those that were written after it began.
  private static func current(among streams: [StreamSummary], at time: UInt64) -> [StreamSummary] {
    let begun = streams.filter { $0.start <= time }
    let lastStart = begun.map(\.start).max() ?? 0
    return begun.filter { $0.end >= lastStart || $0.start == lastStart }
  }

  /// Returns the full backups from which `moment` may be restored, best first: those before it,
  /// newest first, then the next one, whose history may reach back to it.
  func bases(for moment: StoreRestore.Moment) -> [StreamObject] {
    fulls.filter { !$0.isAfter(moment) }.reversed()
      + fulls.filter { $0.isAfter(moment) }.prefix(1)
  }

  /// Returns the batches that lead from `base` to `moment` without a gap, oldest first.
  ///
  /// Batches may overlap, because a deposed leader or a retry can upload the same events again.
  func chain(from base: StreamObject, among batches: [StreamObject], to moment: StoreRestore.Moment)
    throws(BackupError) -> [StreamObject]
  {
    var target = max(head.revision, batches.map(\.revision).max() ?? 0)
    if case .revision(let revision) = moment {
      guard revision <= target else {
        throw BackupError("stream \(id) ends at revision \(target); choose an earlier --at")
      }
      target = revision
    }
    var chain: [StreamObject] = []
    var last = base
    var isComplete: Bool { last.revision >= target || last.isAfter(moment) }
    for batch in batches.sorted(by: { ($0.since ?? 0, $1.revision) < ($1.since ?? 0, $0.revision) })
    where !isComplete && (batch.since ?? 0) <= last.revision && batch.revision > last.revision {
      chain.append(batch)
      last = batch
    }
    guard isComplete else {
      throw BackupError(
        "stream \(id) lacks events after revision \(last.revision) (\(last.time)); to restore "
          + "that revision without the later changes, pass --at \(last.revision)")
    }
    return chain
  }
}

extension StoreRestore.Moment {
  /// Returns whether the state at this moment lacks a change with this revision and time.
  func precedes(revision: Revision, timeMilliseconds: UInt64) -> Bool {
    switch self {
    case .newest: false
    case .revision(let wanted): revision > wanted
    case .time(let wanted): timeMilliseconds > wanted
    }
  }
}

extension StreamObject {
  func isAfter(_ moment: StoreRestore.Moment) -> Bool {
    moment.precedes(revision: revision, timeMilliseconds: timeMilliseconds)
  }
}
