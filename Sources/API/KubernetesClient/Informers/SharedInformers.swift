import KubernetesCore
import NIOConcurrencyHelpers

/// One informer for each resource, shared by every reconciler of a component.
///
/// Reconcilers ask for their informers and add handlers first; then `run` follows all of them.
public final class SharedInformers: Sendable {
  private struct State {
    var shared: [GroupVersionResource: Informer] = [:]
    var included: [Informer] = []

    var all: [Informer] { shared.values + included }
  }

  private let client: any KubernetesClient
  private let cache: InformerCache?
  private let term: LeaderTerm?
  private let state: NIOLockedValueBox<State> = NIOLockedValueBox(State())

  /// - Parameters:
  ///   - client: Must be a `ReplicaClient` if there is a term, as must those of included informers.
  ///   - cache: The cache that the informers mirror; nil if they list and watch themselves.
  ///   - term: The term that `waitForLeadership` competes for; nil if the component always leads.
  public init(client: any KubernetesClient, cache: InformerCache? = nil, term: LeaderTerm? = nil) {
    self.client = client
    self.cache = cache
    self.term = term
  }

  public func informer(_ resource: GroupVersionResource) -> Informer {
    state.withLockedValue { state in
      if let informer = state.shared[resource] { return informer }
      let informer =
        cache.map { Informer(mirroring: $0.source(resource, client: client)) }
        ?? Informer(client: client, resource: resource)
      state.shared[resource] = informer
      return informer
    }
  }

  /// Returns the informer of a resource if a reconciler has already asked for it.
  public func existing(_ resource: GroupVersionResource) -> Informer? {
    state.withLockedValue { $0.shared[resource] }
  }

  /// The resources of all informers so far, shared or included.
  package var resources: Set<GroupVersionResource> {
    Set(state.withLockedValue { $0.all }.map(\.resource))
  }

  /// Returns the synced informers of a resource that can wait for a revision of the store.
  func replicaInformers(of resource: GroupVersionResource) -> [Informer] {
    state.withLockedValue { state in
      state.included.filter { $0.resource == resource } + [state.shared[resource]].compactMap { $0 }
    }.filter { $0.followsReplica && $0.isSynced }
  }

  /// Has `run` also run a reconciler's private informer, so that it is warm on standby.
  ///
  /// Only that reconciler waits for it, with `Informer.waitForSync()`.
  public func include(_ informer: Informer) {
    state.withLockedValue { $0.included.append(informer) }
  }

  /// Follows all resources asked for so far, until the task is cancelled.
  public func run() async {
    let all = state.withLockedValue { $0.all }
    await withTaskGroup(of: Void.self) { group in
      for informer in all { group.addTask { await informer.run() } }
    }
  }

  /// Returns once every informer asked for so far has its first list.
  public func waitForSync() async throws {
    for informer in state.withLockedValue({ Array($0.shared.values) }) {
      try await informer.waitForSync()
    }
  }

  /// Waits for the caches to fill, for the Lease, and for the handlers to see every write of the
  /// previous leader.
  public func waitForLeadership() async throws {
    try await waitForSync()
    guard let term else { return }
    let revision = try await term.acquire()
    for informer in state.withLockedValue({ $0.all }) { informer.require(revision: revision) }
    try await waitForSync()
  }

  /// The time since the leader regained the store after a long gap; nil if it had none. Other
  /// clients may have been unable to write during that gap too.
  public var millisecondsSinceGap: Int64? {
    term?.gapEndedAt.map { (MonotonicClock.nowNanoseconds - $0) / 1_000_000 }
  }

  /// Restarts the component on standby once more objects were deleted than exist.
  ///
  /// Without workers, queues keep the keys of deleted objects. A restart replays the cache into new
  /// queues, which bounds them at an amortized constant cost per deletion. Call this after all
  /// informers were requested and before `run`.
  public func boundStandbyState(minimumDeletions: Int = 10_000) {
    guard let term else { return }
    let counts = NIOLockedValueBox((live: 0, deleted: 0))
    // Standbys see the same events, and must not all restart at the same one.
    let slack = Double.random(in: 1...2)
    for informer in state.withLockedValue({ $0.all }) {
      informer.addHandler { delta in
        guard delta.old == nil || delta.new == nil else { return }
        let isOverLimit = counts.withLockedValue { counts in
          counts.live += delta.new == nil ? -1 : 1
          if delta.new == nil { counts.deleted += 1 }
          return Double(counts.deleted) > slack * Double(max(minimumDeletions, counts.live))
        }
        if isOverLimit { term.withdraw() }
      }
    }
  }
}
