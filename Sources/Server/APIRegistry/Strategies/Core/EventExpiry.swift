import JSONDocument
import Keyspace
import KubernetesCore

/// Deletes the cluster's events some time after they were last written, as upstream does.
///
/// Each server follows what is written, so that none has to look through all events again and again, and
/// deletes what is due, many in one transaction. They look at different times: whichever is first leaves
/// nothing to the others.
package final class EventExpiry: Sendable {
  struct State: FollowerState {
    var events: ExpiringEvents
    var isFollowing = true

    mutating func apply(_ writes: [Event], upTo revision: Revision, prefix: Int) {
      for event in writes where event.kind == .put {
        events.add(
          .init(
            key: event.key, revision: event.revision,
            seconds: Int64(event.timeMilliseconds / 1000)))
      }
    }

    mutating func invalidate() { isFollowing = false }
  }

  /// Per transaction; etcd accepts 128 operations by default.
  private static let maximumDeletions = 100
  private static let prefix = Key(resource: "events", group: "", namespace: nil, name: "")

  private let registry: Registry
  private let seconds: Int64

  package init(registry: Registry, seconds: Int64) {
    self.registry = registry
    self.seconds = seconds
  }

  /// Runs until cancelled.
  package func run() async {
    var follower: StoreFollower<State>?
    let pause = Double(max(1, seconds / 60))
    let pauses = pause / 2...pause * 3 / 2
    // A server that has just started has enough to do without reading all events.
    while (try? await Task.sleep(for: .seconds(Double.random(in: pauses)))) != nil {
      if follower?.withState({ $0.isFollowing }) != true { follower = follow() }
      guard let follower else { continue }
      await deleteDue(follower)
      dropSuperseded(follower)
    }
  }

  /// Drops the writes of events that were rewritten or deleted, once they outnumber the events.
  func dropSuperseded(_ follower: StoreFollower<State>) {
    let reader = registry.store.current()
    let stored = reader.count(from: Self.prefix, to: Self.prefix.prefixEnd)
    let pending = follower.withState { $0.events.pending }
    guard pending.count > 2 * stored else { return }
    // The lookups run outside the lock, which the store's thread takes for every write.
    let kept = pending.filter {
      $0.revision > reader.revision || reader.get($0.key)?.modRevision == $0.revision
    }
    follower.withState { $0.events.replaceFirst(pending.count, with: kept) }
  }

  /// Notes what there is, and then what is written.
  func follow() -> StoreFollower<State> {
    let reader = registry.store.current()
    let now = WallClock.seconds()
    var writes: [ExpiringEvents.Write] = []
    reader.forEach(from: Self.prefix, to: Self.prefix.prefixEnd) { entry in
      let object = try? JSONValue(parsing: entry.value)
      writes.append(
        .init(
          key: entry.key, revision: entry.modRevision,
          seconds: object.flatMap(ExpiringEvents.lastWrite) ?? now))
      return true
    }
    return StoreFollower(
      registry.store, prefixes: [Self.prefix], after: reader.revision,
      into: State(events: ExpiringEvents(writes)))
  }

  private func deleteDue(_ follower: StoreFollower<State>) async {
    while !Task.isCancelled {
      let latest = WallClock.seconds() - seconds
      let due = follower.withState { $0.events.due(at: latest, limit: Self.maximumDeletions) }
      guard !due.isEmpty else { return }
      let reader = registry.store.current()
      // What was written again is due later, and what is gone needs nobody.
      let old = due.filter { reader.get($0.key)?.modRevision == $0.revision }
      if !old.isEmpty {
        do throws(APIStatus) {
          let result = try await registry.commit(
            registry.transaction(
              compares: old.map { Compare(key: $0.key, revision: $0.revision) },
              mutations: old.map { .delete(key: $0.key) }, context: RequestContext.system,
              verb: "delete"))
          if case .conflict = result {
            try await registry.barrier()
            continue
          }
        } catch {
          registry.logger.debug("cannot delete expired events: \(error)")
          return
        }
      }
      follower.withState { $0.events.removeFirst(due.count) }
    }
  }
}
