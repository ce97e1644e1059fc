import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesSchema
import Logging
import NIOCore

/// The objects of the API, whichever protocol they are asked for over: metadata, defaults,
/// admission, validation and concurrency on top of a store of bytes.
///
/// Every write is one transaction whose compares hold what was read, so that two servers never
/// overwrite each other's work. Reads are consistent unless a resource version says otherwise.
public final class Registry: Sendable {
  package let store: any EventStore
  package let configuration: RegistryConfiguration
  package let catalogue: Catalogue
  package let logger: Logger
  package let loops: any EventLoopGroup
  package let events = SharedEvents()
  package let batches = SharedBatches()
  let conversions: SharedConversions = SharedConversions()
  let pacers = WatchPacers()
  let snapshots = SnapshotCache()
  let podSpecs = PodSpecs()
  let nodeIndexes: NodeIndexes
  let webhooks: any WebhookTransport
  let clock: @Sendable () -> UInt64
  /// Whom admission asks what callers may do; nil: they may do everything.
  package let access: (any RequestAuthorizer)?
  let queues = NamespaceQueues()
  package let customResources: CustomResources

  package init(
    store: any EventStore, configuration: RegistryConfiguration, loops: any EventLoopGroup,
    access: (any RequestAuthorizer)?, webhooks: any WebhookTransport, logger: Logger
  ) {
    self.store = store
    self.access = access
    self.configuration = configuration
    self.loops = loops
    self.logger = logger
    self.webhooks = webhooks
    catalogue = .shared
    nodeIndexes = NodeIndexes(store: store)
    customResources = CustomResources(store: store, logger: logger)
    clock = { WallClock.milliseconds() }
  }

  /// Finds a resource: of the catalogue, or else a custom one.
  ///
  /// - Throws: 404 as upstream words it.
  public func resource(_ name: GroupVersionResource) throws(APIStatus) -> ResourceInfo {
    if let info = catalogue.resource(
      group: name.group, version: name.version, resource: name.resource)
    {
      return info
    }
    guard
      let info = customResources.current().resource(
        group: name.group, version: name.version, resource: name.resource)
    else { throw .unknownResource }
    return info
  }

  package func key(_ info: ResourceInfo, namespace: String?, name: String) -> Key {
    Key(
      resource: info.storageGVR.resource, group: info.storageGVR.group,
      namespace: info.namespaced ? namespace ?? "" : "", name: name)
  }

  package func prefix(_ info: ResourceInfo, namespace: String?) -> Key {
    Key(
      resource: info.storageGVR.resource, group: info.storageGVR.group,
      namespace: info.namespaced ? namespace : nil, name: "")
  }

  /// The entry of an object that should be there. A replica that lags might not have it yet, so
  /// that "not found" is only believed after a barrier.
  package func entry(_ key: Key) async throws(APIStatus) -> Entry? {
    if let entry = store.current().get(key) { return entry }
    try await barrier()
    return store.current().get(key)
  }

  /// Whether a newer state than `entry` was acknowledged before this call. An answer that commits
  /// nothing (a refusal, or that nothing changes) rests on what this replica knows alone, and has
  /// to ask; a write finds out by its compares.
  func isBehind(_ entry: Entry) async throws(APIStatus) -> Bool {
    try await barrier()
    return store.current().get(entry.key)?.modRevision != entry.modRevision
  }

  @discardableResult
  package func barrier() async throws(APIStatus) -> Revision {
    try await patiently { () async throws(StoreError) in try await store.barrier() }
  }

  /// Commits. A transaction that is repeated keeps its request id, which makes the repetition harmless.
  package func commit(_ transaction: Transaction) async throws(APIStatus) -> TransactionResult {
    if let reason = await configuration.quota?(transaction) { throw APIStatus(.noSpace(reason)) }
    let result = try await patiently { () async throws(StoreError) in
      try await store.commit(transaction)
    }
    if case .conflict(let key, _) = result, key.hasPrefix(LeaderFence.prefix) {
      throw LeaderFence.rejection
    }
    return result
  }

  /// Asks the store, and while it has no leader asks again.
  private func patiently<Answer: Sendable>(
    _ ask: () async throws(StoreError) -> Answer
  ) async throws(APIStatus) -> Answer {
    let deadline = WallClock.milliseconds() + UInt64(configuration.storeTimeoutMilliseconds)
    var lastError = StoreError.unavailable("")
    repeat {
      do throws(StoreError) {
        return try await ask()
      } catch {
        lastError = error
        guard case .unavailable = error else { break }
        try? await Task.sleep(nanoseconds: 20_000_000)
      }
    } while !Task.isCancelled && WallClock.milliseconds() < deadline
    throw APIStatus(lastError)
  }

  package func transaction(
    compares: [Compare], mutations: [Mutation], context: RequestContext, verb: String,
    subresource: String = ""
  ) -> Transaction {
    Transaction(
      // The fence comes first, so that its failure is the one reported.
      compares: context.fence.map { [$0.compare] + compares } ?? compares, mutations: mutations,
      provenance: context.provenance(verb: verb, subresource: subresource),
      requestID: max(1, RandomBits().next()), timeMilliseconds: clock())
  }
}

/// What the registry needs to know of the cluster.
public struct RegistryConfiguration: Sendable {
  /// The ranges of cluster IPs, e.g. 10.96.0.0/16. They determine the families of the cluster.
  public var serviceRanges: IPRanges
  public var nodePorts: ClosedRange<Int>
  /// Ports that no Service gets, even if they are in `nodePorts`.
  public var reservedNodePorts: Set<Int> = []
  package var admission: AdmissionChain
  public var allowPrivileged: Bool
  /// See `OfflineMode.keepsUnknownFields`.
  package var keepsUnknownFields: Bool = false
  /// How long a read or write waits for a leader.
  public var storeTimeoutMilliseconds: Int
  /// Returns the reason to reject a write for lack of space; nil to commit it.
  public var quota: (@Sendable (Transaction) async -> String?)?

  package init(
    serviceRanges: IPRanges, nodePorts: ClosedRange<Int> = 30000...32767,
    admission: AdmissionChain, allowPrivileged: Bool = true,
    storeTimeoutMilliseconds: Int = 10_000
  ) {
    self.serviceRanges = serviceRanges
    self.nodePorts = nodePorts
    self.admission = admission
    self.allowPrivileged = allowPrivileged
    self.storeTimeoutMilliseconds = storeTimeoutMilliseconds
  }
}
