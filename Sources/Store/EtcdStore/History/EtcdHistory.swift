import Foundation
import Keyspace
import Synchronization

/// Reads the history that etcd retains.
///
/// The versions of the commit key list each transaction's author and keys; values are point reads
/// at a revision. An etcd watch would be simpler, but for every 1,000 revisions that it delivers
/// etcd reads all later ones, and blocks writes meanwhile.
///
/// Methods throw `StoreError.compacted` for history that is gone, and otherwise `EtcdError`.
public final class EtcdHistory: Sendable {
  /// One transaction, without its compares and values.
  struct Commit: Sendable {
    var revision: Revision
    var transaction: Transaction

    init(_ pair: KeyValue) {
      revision = pair.revision
      transaction = EtcdLayout.transaction(record: pair.value)
    }
  }

  let prefix: EtcdPrefix
  private let format: EtcdFormat
  private let oldest: Atomic<Revision>

  init(_ prefix: EtcdPrefix, format: EtcdFormat) {
    self.prefix = prefix
    self.format = format
    oldest = Atomic(format.firstRevision)
  }

  /// The oldest readable revision as last determined. Another program may have compacted since.
  public var knownOldestRevision: Revision { oldest.load(ordering: .relaxed) }

  /// Determines the oldest readable revision. etcd does not report it, so this bisects.
  @discardableResult
  func oldestRevision() async throws -> Revision {
    var low = max(knownOldestRevision, format.revision)
    if try await isReadable(low) { return knownOldestRevision }
    var high = try await prefix.client.range(.init(key: prefix.layout.format)).revision
    while high - low > 1 {
      let middle = low + (high - low) / 2
      if try await isReadable(middle) { high = middle } else { low = middle }
    }
    return oldest.max(high, ordering: .relaxed).newValue
  }

  /// Returns the last commit at or before `revision`.
  func commit(notAfter revision: Revision) async throws -> Commit? {
    try await read([(prefix.layout.commit, revision)])[0].map(Commit.init)
  }

  /// Returns the next commits after `start`, up to `end`, oldest first; none if there are no more.
  func commits(after start: Revision, through end: Revision) async throws -> [Commit] {
    try requireRetained(start)
    var start = max(start, format.revision)
    while start < end {
      let last = min(end, start + Revision(EtcdClient.batchSize))
      let found = try await commits(at: Array((start + 1)...last)).filter { $0.revision > start }
      if !found.isEmpty || last == end { return found }
      // Skips the revisions of other programs, in steps that double.
      let probes = (0..<48).map { last + (1 << $0) }.filter { $0 < end } + [end]
      let pairs = try await read(probes.map { (prefix.layout.commit, $0) })
      start = zip(probes, pairs).filter { $1?.revision ?? 0 <= last }.last?.0 ?? last
    }
    return []
  }

  /// Returns the events of `commits` whose keys are selected, with their values, in order.
  func events(of commits: [Commit], where isSelected: (Key) -> Bool) async throws
    -> [Event]
  {
    let changes = commits.flatMap { commit in
      commit.transaction.mutations.map(\.key).filter(isSelected).map { (commit, $0) }
    }
    let entries = try await entries(
      changes.flatMap { commit, key in [(key, commit.revision - 1), (key, commit.revision)] })
    return changes.enumerated().compactMap { index, change in
      let (commit, key) = change
      let (previous, entry) = (entries[2 * index], entries[2 * index + 1])
      // Deleting an absent key is no event.
      guard previous != nil || entry != nil else { return nil }
      return Event(
        revision: commit.revision, kind: entry == nil ? .delete : .put, key: key,
        value: entry?.value ?? [], previous: previous, provenance: commit.transaction.provenance,
        timeMilliseconds: commit.transaction.timeMilliseconds,
        requestID: commit.transaction.requestID)
    }
  }

  /// Returns each key's entry at its revision.
  public func entries(_ versions: [(key: Key, revision: Revision)]) async throws -> [Entry?] {
    try await read(versions.map { (prefix.layout.etcdKey($0.key), $0.revision) })
      .map { $0.flatMap(prefix.layout.entry) }
  }

  /// Returns the entries under `keyPrefix` at `revision`.
  func entries(prefix keyPrefix: Key, at revision: Revision, keysOnly: Bool = false) async throws
    -> [Entry]
  {
    try requireRetained(revision)
    guard revision >= format.revision else { return [] }
    do {
      return try await prefix.entries(prefix: keyPrefix, at: revision, keysOnly: keysOnly)
    } catch EtcdError.compacted {
      throw StoreError.compacted(oldest: try await oldestRevision())
    }
  }

  /// Returns the distinct commits that were the latest at `revisions`, which ascend.
  private func commits(at revisions: [Revision]) async throws -> [Commit] {
    var commits: [Commit] = []
    for case let pair? in try await read(revisions.map { (prefix.layout.commit, $0) })
    where pair.revision != commits.last?.revision {
      commits.append(Commit(pair))
    }
    return commits
  }

  private func read(_ versions: [(key: Data, revision: Revision)]) async throws -> [KeyValue?] {
    try requireRetained(versions.map(\.revision).min() ?? .max)
    do {
      // Before the format was written, the prefix may have held another cluster.
      return try await prefix.client.read(
        versions.map { .init(key: $0.key, at: max($0.revision, format.revision)) })
    } catch EtcdError.compacted {
      throw StoreError.compacted(oldest: try await oldestRevision())
    }
  }

  private func requireRetained(_ revision: Revision) throws {
    if revision < knownOldestRevision { throw StoreError.compacted(oldest: knownOldestRevision) }
  }

  private func isReadable(_ revision: Revision) async throws -> Bool {
    do {
      _ = try await prefix.client.range(.init(key: prefix.layout.format, at: revision))
      return true
    } catch EtcdError.compacted {
      return false
    }
  }
}
