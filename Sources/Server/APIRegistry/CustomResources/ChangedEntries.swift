import Keyspace
import Synchronization

/// Collects the changes below a key prefix, so that a cache reads only the entries that changed.
///
/// Applying the results of `take` in order always yields the prefix's content at one revision.
package final class ChangedEntries: Sendable {
  private struct State {
    /// The last event of each changed key; nil if events were missed and the prefix must be listed.
    var pending: [Key: Event]?
    /// The revision of each entry that the caller has.
    var revisions: [Key: Revision] = [:]
    /// The revision of the last list. Events up to it are outdated.
    var listedRevision: Revision = 0
    var takenCount: Int = 0
  }

  /// More pending keys than this are dropped in favor of a list.
  private static let maximumPending: Int = 4_096

  private let store: any EventStore
  private let prefix: Key
  private let subscription: ChangeSubscription
  private let state: Mutex<State> = Mutex(State())

  package init(_ store: any EventStore, prefix: Key) {
    self.store = store
    self.prefix = prefix
    subscription = ChangeSubscription(store, prefixes: [prefix])
  }

  /// Starts watching; call it before `take`. `changed` runs on any thread and must not block.
  package func begin(_ changed: @escaping @Sendable () -> Void) {
    subscription.beginWithEvents { [weak self] events in
      self?.state.withLock { state in
        for event in events ?? [] { state.pending?[event.key] = event }
        if events == nil || state.pending?.count ?? 0 > Self.maximumPending { state.pending = nil }
      }
      changed()
    }
  }

  package func stop() { subscription.stop() }

  /// The number of changes that `take` has returned.
  package var takenCount: Int { state.withLock { $0.takenCount } }

  /// Returns the changes since the last call, or all entries at first. A deletion has no value.
  package func take() -> [(key: Key, value: [UInt8]?, revision: Revision)] {
    state.withLock { state in
      if state.pending?.isEmpty == true { return [] }
      var changes: [(key: Key, value: [UInt8]?, revision: Revision)] = []
      if let pending = state.pending {
        for (key, event) in pending where event.revision > state.listedRevision {
          changes.append((key, event.kind == .put ? event.value : nil, event.revision))
        }
      } else {
        let snapshot = store.current()
        state.listedRevision = snapshot.revision
        var missing = state.revisions
        for entry in snapshot.entries(prefix: prefix)
        where missing.removeValue(forKey: entry.key) != entry.modRevision {
          changes.append((entry.key, entry.value, entry.modRevision))
        }
        for key in missing.keys { changes.append((key, nil, snapshot.revision)) }
      }
      state.pending = [:]
      for (key, value, revision) in changes { state.revisions[key] = value == nil ? nil : revision }
      state.takenCount += changes.count
      return changes
    }
  }

  /// Returns the object name in a key: its last path segment.
  package static func name(in key: Key) -> String {
    String(decoding: key.bytes.split(separator: UInt8(ascii: "/")).last ?? [], as: UTF8.self)
  }
}
