import Keyspace

/// The changes in etcd's retained history, without their values. Pure.
///
/// etcd cannot list the versions of a key or the keys that once existed, so a server derives both
/// from the commit records.
public struct HistoryIndex: Sendable {
  /// One change of one key.
  public struct Change: Sendable {
    /// Shared by the changes that have the same author.
    final class Author: Sendable {
      let provenance: Provenance

      init(_ provenance: Provenance) { self.provenance = provenance }
    }

    public let key: Key
    public let kind: Event.Kind
    public let revision: Revision
    /// 0 if the key was absent or its previous version is not retained.
    public let previousRevision: Revision
    public let createRevision: Revision
    public let valueBytes: Int
    public let timeMilliseconds: UInt64
    let cause: Revision
    let author: Author

    /// Empty for a version that was written before the index begins.
    public var provenance: Provenance {
      var provenance = author.provenance
      provenance.cause = cause
      return provenance
    }
  }

  /// Beyond this number of changes after `firstRevision`, the older half is dropped.
  static let maximumChanges: Int = 1_000_000

  /// The index has the state at this revision, and every later change.
  public private(set) var firstRevision: Revision
  public private(set) var lastRevision: Revision
  /// In revision order.
  private var changes: [Change] = []
  private var positions: [Key: [Int32]] = [:]
  /// Orders the keys. The values are unused.
  private var keys: OrderedTree<Int> = OrderedTree()
  private var authors: [Provenance: Change.Author] = [:]

  /// - Parameter state: The entries at `revision`. Their values are ignored.
  init(state: [Entry], at revision: Revision) {
    firstRevision = revision
    lastRevision = revision
    let unknown = Change.Author(Provenance(user: "", verb: ""))
    for entry in state.sorted(by: { $0.modRevision < $1.modRevision }) {
      append(
        Change(
          key: entry.key, kind: .put, revision: entry.modRevision, previousRevision: 0,
          createRevision: entry.createRevision, valueBytes: 0, timeMilliseconds: 0, cause: 0,
          author: unknown))
    }
  }

  /// Adds all commits after `lastRevision` up to `revision`.
  mutating func add(_ commits: [EtcdHistory.Commit], through revision: Revision) {
    for commit in commits {
      var provenance = commit.transaction.provenance
      let cause = exchange(&provenance.cause, with: 0)
      let author = authors[provenance] ?? Change.Author(provenance)
      authors[provenance] = author
      for mutation in commit.transaction.mutations {
        let last = last(of: mutation.key, notAfter: .max)
        let previous = last?.kind == .put ? last : nil
        let size = EtcdLayout.valueBytes(ofRecorded: mutation)
        guard size != nil || previous != nil else { continue }
        append(
          Change(
            key: last?.key ?? mutation.key, kind: size == nil ? .delete : .put,
            revision: commit.revision, previousRevision: previous?.revision ?? 0,
            createRevision: previous?.createRevision ?? commit.revision, valueBytes: size ?? 0,
            timeMilliseconds: commit.transaction.timeMilliseconds, cause: cause, author: author))
      }
    }
    lastRevision = revision
    if changes.count - position(after: firstRevision) > Self.maximumChanges {
      compact(to: changes[changes.count - Self.maximumChanges / 2].revision)
    }
  }

  /// Frees the changes up to `revision` once they are a quarter of all.
  mutating func compact(to revision: Revision) {
    let (start, end) = (position(after: firstRevision), position(after: revision))
    guard 4 * (end - start) > changes.count || end - start >= Self.maximumChanges / 2 else {
      return
    }
    let base = changes[..<end].filter {
      $0.kind == .put && last(of: $0.key, notAfter: revision)?.revision == $0.revision
    }
    let kept = base + changes[end...]
    (changes, positions, keys, authors) = ([], [:], OrderedTree(), [:])
    for change in kept { append(change) }
    firstRevision = revision
  }

  /// Visits the changes in `revisions`, of one key or of all, until `body` returns false.
  public func forEach(
    in revisions: ClosedRange<Revision>, of key: Key?, newestFirst: Bool, _ body: (Change) -> Bool
  ) {
    let range =
      position(after: max(revisions.lowerBound, 1) - 1)..<position(after: revisions.upperBound)
    let own = key.map { (positions[$0] ?? []).map(Int.init).filter(range.contains) }
    let count = own?.count ?? range.count
    for step in 0..<count {
      let offset = newestFirst ? count - 1 - step : step
      guard body(changes[own?[offset] ?? range.lowerBound + offset]) else { return }
    }
  }

  /// Returns the last put or delete of `key` at or before `revision`.
  public func last(of key: Key, notAfter revision: Revision) -> Change? {
    guard let own = positions[key] else { return nil }
    let count = Self.bisect(own.count) { changes[Int(own[$0])].revision <= revision }
    return count == 0 ? nil : changes[Int(own[count - 1])]
  }

  /// Returns the revision in `revisions` whose state existed at `time`; `nil` if they begin later.
  ///
  /// - Parameter start: The time of the state at the first of `revisions`, if it has one.
  func revision(atMilliseconds time: UInt64, in revisions: ClosedRange<Revision>, start: UInt64?)
    -> Revision?
  {
    var search = TimeSearch(milliseconds: time)
    var closest: (time: UInt64, revision: Revision)?
    func add(_ revision: Revision, _ milliseconds: UInt64) {
      search.add(through: revision, milliseconds: milliseconds)
      if milliseconds <= time, milliseconds >= closest?.time ?? 0 {
        closest = (milliseconds, revision)
      }
    }
    if let start { add(revisions.lowerBound, start) }
    let range = position(after: revisions.lowerBound)..<position(after: revisions.upperBound)
    for change in changes[range] { add(change.revision, change.timeMilliseconds) }
    return closest.flatMap { search.revision(closest: $0.revision) }
  }

  /// Visits the keys in `start..<end` that have a change, in order, until `body` returns false.
  public func forEachKey(from start: Key, to end: Key?, _ body: (Key) -> Bool) {
    keys.forEach(from: start, to: end) { key, _ in body(key) }
  }

  private mutating func append(_ change: Change) {
    if positions[change.key] == nil { keys.set(change.key, 0) }
    positions[change.key, default: []].append(Int32(changes.count))
    changes.append(change)
  }

  private func position(after revision: Revision) -> Int {
    Self.bisect(changes.count) { changes[$0].revision <= revision }
  }

  /// Returns the number of leading indices for which `isBefore` holds.
  private static func bisect(_ count: Int, isBefore: (Int) -> Bool) -> Int {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if isBefore(middle) { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
