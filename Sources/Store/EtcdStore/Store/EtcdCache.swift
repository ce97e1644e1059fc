import Foundation
import Keyspace

/// The state under the prefix, as far as the watch stream has delivered it. Pure.
struct EtcdCache: Sendable {
  /// A reason to stop applying the watch stream.
  enum Interruption: Error, Hashable {
    /// The stream skipped a commit, or one of its changes.
    case gap
    /// The cluster was deleted or replaced.
    case replaced
  }

  private let layout: EtcdLayout
  private(set) var state: KeyspaceState
  /// The revision of the latest commit.
  private(set) var commitRevision: Revision
  /// The etcd revision of the last full read. Request IDs before it may be missing.
  private(set) var loadedRevision: Revision
  /// etcd's count of the writes to the commit key, which each commit raises by one.
  private var commitCount: Int64
  /// The etcd revision of the last full read, or of a later one that found no change.
  private var verifiedRevision: Revision
  /// An etcd revision up to which every commit is applied.
  private(set) var completeRevision: Revision

  /// - Parameter requests: The request IDs in the slots, with their revisions.
  init(_ contents: EtcdPrefix.Contents, requests: [(UInt64, Revision)], layout: EtcdLayout) {
    self.layout = layout
    state = KeyspaceState(
      restoring: contents.entries, revision: contents.revision,
      requests: requests.sorted { $0.1 < $1.1 }.map { ($0, .committed(revision: $1)) })
    commitRevision = contents.commit?.revision ?? 0
    commitCount = contents.commit?.version ?? 0
    loadedRevision = contents.readRevision
    verifiedRevision = contents.readRevision
    completeRevision = contents.readRevision
  }

  /// The revision after which a watch misses nothing.
  var resumeRevision: Revision { max(state.revision, verifiedRevision) }

  /// Notes that a full read at etcd's `revision` found no change.
  mutating func skip(to revision: Revision) { verifiedRevision = max(verifiedRevision, revision) }

  /// Notes that `commit` was the latest commit at etcd's `revision`.
  mutating func confirm(_ revision: Revision, commit: Revision) {
    if commit <= commitRevision { completeRevision = max(completeRevision, revision) }
  }

  /// Applies whole revisions, and appends their events to `events` even if it throws later.
  mutating func apply(_ changes: [Etcdserverpb_Event], into events: inout [Event])
    throws(Interruption)
  {
    var rest = changes[...]
    while let revision = rest.first?.kv.revision {
      let group = rest.prefix { $0.kv.revision == revision }
      rest = rest.dropFirst(group.count)
      if revision > resumeRevision { events += try apply(group, at: revision) }
    }
  }

  /// Returns the result that the current state determines for `transaction`: that of an earlier
  /// attempt, or the first failed compare.
  func result(of transaction: Transaction) -> TransactionResult? {
    if let result = state.result(ofRequest: transaction.requestID) { return result }
    let snapshot = state.snapshot
    for compare in transaction.compares {
      let actual = snapshot.get(compare.key)?.modRevision ?? 0
      if actual != compare.revision { return .conflict(key: compare.key, actual: actual) }
    }
    return nil
  }

  private mutating func apply(_ changes: ArraySlice<Etcdserverpb_Event>, at revision: Revision)
    throws(Interruption) -> [Event]
  {
    var commit: KeyValue?
    var mutations: [Mutation] = []
    for change in changes {
      let pair = change.kv
      if let key = layout.storeKey(pair.key) {
        if change.type == .delete {
          mutations.append(.delete(key: key))
        } else {
          let (value, offset) = EtcdLayout.decode(pair.value)
          mutations.append(.put(key: key, value: value, revisionOffset: offset))
        }
      } else if pair.key == layout.commit, change.type == .put {
        commit = pair
      } else if pair.key == layout.commit || pair.key == layout.format {
        throw .replaced
      }
    }
    var transaction = EtcdLayout.transaction(record: commit?.value)
    if let commit {
      guard commit.version == commitCount + 1, covers(mutations, recorded: transaction.mutations)
      else { throw .gap }
      commitCount = commit.version
      commitRevision = revision
      completeRevision = max(completeRevision, revision)
    } else if mutations.isEmpty {
      return []
    }
    transaction.mutations = mutations
    return state.replay(transaction, at: revision)
  }

  /// Whether each recorded mutation has its event. Deleting an absent key has none.
  ///
  /// etcd before 3.4.34 and 3.5.16 omits the deletes at its compaction revision from a resumed watch.
  private func covers(_ delivered: [Mutation], recorded: [Mutation]) -> Bool {
    if delivered.count == recorded.count { return true }
    let keys = Set(delivered.map(\.key))
    return recorded.allSatisfy { mutation in
      if keys.contains(mutation.key) { return true }
      guard case .delete(let key) = mutation else { return false }
      return state.snapshot.get(key) == nil
    }
  }
}
