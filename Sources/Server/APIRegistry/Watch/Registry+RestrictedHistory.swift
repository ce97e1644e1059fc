import Keyspace
import KubernetesCore

extension Registry {
  /// The restriction on a list or watch that begins now; `nil` if it may read all history.
  func historyRestriction(_ info: ResourceInfo, _ selection: ListSelection) -> HistoryRestriction? {
    guard info.strategy.traits.contains(.restrictsHistory), !selection.mayReadRestrictedHistory
    else { return nil }
    // Not the state itself: a watch would keep that snapshot in memory for as long as it runs.
    return HistoryRestriction(revision: store.current().revision, nowMilliseconds: clock()) {
      [store] name in
      store.current().get(Key(resource: "namespaces", group: "", namespace: "", name: name))?
        .createRevision
    }
  }

  /// The state at `revision`, for a list of the objects that `selection` asks for under `prefix`.
  ///
  /// Each version in that state is either current or was superseded by a later event, so the state
  /// is readable exactly when a watch from `revision` is.
  ///
  /// - Throws: 410 if the revision is compacted or the caller may not read it.
  package func snapshot(
    at revision: Revision, of info: ResourceInfo, prefix: Key, selection: ListSelection
  ) async throws(APIStatus) -> any KeyspaceReader {
    let reader = try await snapshot(at: revision)
    guard let restriction = historyRestriction(info, selection) else { return reader }
    let current = store.current().revision
    guard current > revision else { return reader }
    let replay = ReplayCheck(
      until: current, policy: ReplayPolicy(reader: selection.reader), permits: restriction.permits)
    do throws(StoreError) {
      let watch = try store.watch(prefix: prefix, after: revision, sink: replay)
      defer { watch.cancel() }
      if try await replay.isPermitted() { return reader }
    } catch {
      guard case .compacted = error else { throw APIStatus(error) }
    }
    throw restriction.rejection(of: revision)
  }
}

/// A watch sink that checks each event up to a revision and reports one verdict.
private final class ReplayCheck: WatchSink {
  let replayPolicy: ReplayPolicy
  private let last: Revision
  private let permits: @Sendable (Event) -> Bool
  private let verdicts = AsyncStream<Result<Bool, StoreError>>.makeStream(
    bufferingPolicy: .bufferingOldest(1))

  init(until last: Revision, policy: ReplayPolicy, permits: @escaping @Sendable (Event) -> Bool) {
    replayPolicy = policy
    self.last = last
    self.permits = permits
  }

  func receive(_ events: [Event], upTo revision: Revision) {
    if !events.allSatisfy(permits) {
      verdicts.continuation.yield(.success(false))
    } else if revision >= last {
      verdicts.continuation.yield(.success(true))
    }
  }

  func end(_ error: StoreError) { verdicts.continuation.yield(.failure(error)) }

  /// Waits for the first verdict. A cancelled task gets `false`.
  func isPermitted() async throws(StoreError) -> Bool {
    for await verdict in verdicts.stream { return try verdict.get() }
    return false
  }
}
