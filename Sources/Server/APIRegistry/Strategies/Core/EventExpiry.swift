import JSONDocument
import Keyspace
import KubernetesCore
import Synchronization

/// Deletes the cluster's events some time after they were last written, as upstream does.
///
/// Each server follows what is written, so that none has to look through all events again and again, and
/// deletes what is due, many in one transaction. They look at different times: whichever is first leaves
/// nothing to the others.
package final class EventExpiry: WatchSink {
  private struct State {
    var events = ExpiringEvents()
    var isFollowing = false
  }

  /// Per transaction; etcd accepts 128 operations by default.
  private static let maximumDeletions = 100
  private static let prefix = Key(resource: "events", group: "", namespace: nil, name: "")

  private let registry: Registry
  private let seconds: Int64
  private let state = Mutex(State())

  package init(registry: Registry, seconds: Int64) {
    self.registry = registry
    self.seconds = seconds
  }

  /// Runs until cancelled.
  package func run() async {
    var watch: (any WatchHandle)?
    let pause = Double(max(1, seconds / 60))
    let pauses = pause / 2...pause * 3 / 2
    // A server that has just started has enough to do without reading all events.
    while (try? await Task.sleep(for: .seconds(Double.random(in: pauses)))) != nil {
      if !state.withLock({ $0.isFollowing }) {
        watch?.cancel()
        watch = follow()
      }
      await deleteDue()
    }
    watch?.cancel()
  }

  /// Notes what there is, and then what is written.
  private func follow() -> (any WatchHandle)? {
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
    let events = ExpiringEvents(writes)
    state.withLock { $0 = State(events: events, isFollowing: true) }
    do throws(StoreError) {
      return try registry.store.watch(prefix: Self.prefix, after: reader.revision, sink: self)
    } catch {
      end(error)
      return nil
    }
  }

  package func receive(_ events: [Event], upTo revision: Revision) {
    state.withLock { state in
      for event in events where event.kind == .put {
        state.events.add(
          .init(
            key: event.key, revision: event.revision,
            seconds: Int64(event.timeMilliseconds / 1000)))
      }
    }
  }

  package func end(_ error: StoreError) { state.withLock { $0.isFollowing = false } }

  private func deleteDue() async {
    while !Task.isCancelled {
      let latest = WallClock.seconds() - seconds
      let due = state.withLock { $0.events.due(at: latest, limit: Self.maximumDeletions) }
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
      state.withLock { $0.events.removeFirst(due.count) }
    }
  }
}
