import JSONDocument
import KubernetesCore
import Logging
import NIOConcurrencyHelpers

/// Keeps a copy of one resource's objects: a list, then a watch that resumes where it broke.
///
/// Handlers see every change once and in order; between two lists (after `Expired`) the changes
/// of one object fold into one. The store already holds a change when its handler is called.
/// Handlers run on the thread that received the events, must not block, and should do no more
/// than put keys into a work queue.
public final class Informer: Sendable {
  public typealias Handler = @Sendable (InformerDelta) -> Void

  private struct State {
    var store = ObjectStore()
    var handlers: [Handler] = []
    var hasStarted = false
    /// Whether `run` has returned. The store then takes no more changes.
    var hasEnded: Bool = false
    var version: String?
    /// The informers that mirror this one.
    var mirrors: [Informer] = []
    /// A mirror's last change per key while it replays its source's objects; nil at other times.
    var deferred: [ObjectKey: InformerDelta]?
    /// The number of batches of changes in the store.
    var storedBatches: UInt64 = 0
    /// The newest revision of a change in those batches.
    var storedRevision: UInt64 = 0

    mutating func didStore(_ deltas: [InformerDelta]) {
      storedBatches += 1
      for delta in deltas { storedRevision = max(storedRevision, delta.revision) }
    }
  }

  private struct Progress: Sendable {
    var isSynced: Bool = false
    /// The store revision through which the handlers have run. A mirror uses that of its source.
    var observed: UInt64 = 0
    /// The revision that `waitForSync` waits for.
    var required: UInt64 = 0
    /// The number of stored batches whose handlers have run.
    var handledBatches: UInt64 = 0
  }

  /// How many objects of a list are handled before other tasks get the thread.
  private static let chunkSize: Int = 256

  /// The resource of the informer whose handlers are running on this task or thread.
  @TaskLocal static var handledResource: GroupVersionResource?

  public let resource: GroupVersionResource
  private let client: any KubernetesClient
  private let namespace: String?
  private let options: ListOptions
  private let transform: @Sendable (JSONValue) -> JSONValue
  private let logger: Logger
  private let state = NIOLockedValueBox(State())
  private let progress: AwaitableState<Progress> = AwaitableState(Progress())
  private let source: Informer?

  /// `transform` changes objects before they are kept; by default `metadata.managedFields` is
  /// dropped, which no reconciler reads and which is a third of an object.
  public init(
    client: any KubernetesClient, resource: GroupVersionResource, namespace: String? = nil,
    options: ListOptions = ListOptions(),
    transform: @escaping @Sendable (JSONValue) -> JSONValue = Informer.withoutManagedFields
  ) {
    self.client = client
    self.resource = resource
    self.namespace = namespace
    self.options = options
    self.transform = transform
    logger = Logger(label: "taffrail.informer")
    source = nil
    ReconcileScope.current?.add(self)
  }

  /// Creates a mirror: it has its own handlers and indexes, and shares the objects of `source`.
  init(mirroring source: Informer) {
    client = source.client
    resource = source.resource
    namespace = source.namespace
    options = source.options
    transform = source.transform
    logger = source.logger
    self.source = source
    ReconcileScope.current?.add(self)
  }

  public static let withoutManagedFields: @Sendable (JSONValue) -> JSONValue = { object in
    guard object.at("metadata", "managedFields") != nil else { return object }
    var object = object
    object.set(nil, at: "metadata", "managedFields")
    return object
  }

  /// Before `run` only, so that a handler sees all objects.
  public func addHandler(_ handler: @escaping Handler) {
    state.withLockedValue { state in
      precondition(!state.hasStarted, "handlers are added before the informer runs")
      state.handlers.append(handler)
    }
  }

  public func addIndex(_ name: String, _ values: @escaping IndexFunction) {
    state.withLockedValue { $0.store.addIndex(name, values) }
  }

  /// Reads the store, and reports the read to the running reconcile.
  private func read<Result>(_ body: (ObjectStore) -> Result) -> Result {
    let (result, revision, batches) = state.withLockedValue {
      (body($0.store), $0.storedRevision, $0.storedBatches)
    }
    Reconciliation.current?.didRead(self, revision: revision, batches: batches)
    return result
  }

  public subscript(key: ObjectKey) -> JSONValue? {
    read { $0.objects[key] }
  }

  public func get(namespace: String = "", name: String) -> JSONValue? {
    self[ObjectKey(namespace: namespace, name: name)]
  }

  /// All objects, in no order.
  public func list() -> [JSONValue] { read { Array($0.objects.values) } }

  /// The objects that `index` (added before) files under `value`, in no order.
  public func list(index: String, value: String) -> [JSONValue] {
    read { $0.find(index: index, value: value) }
  }

  /// The same for several entries, at one moment: what moves from one to another is in one.
  public func lists(_ entries: (index: String, value: String)...) -> [[JSONValue]] {
    read { store in entries.map { store.find(index: $0.index, value: $0.value) } }
  }

  /// The number of objects that `list(index:value:)` returns, in constant time.
  public func count(index: String, value: String) -> Int {
    read { $0.entries(of: index)[value]?.count ?? 0 }
  }

  /// The values of `index` that at least one object has, in no order.
  public func values(index: String) -> [String] {
    read { Array($0.entries(of: index).keys) }
  }

  public var isSynced: Bool { progress.value.isSynced }

  /// The store revision through which the handlers have run; 0 before the first list.
  ///
  /// With a `ReplicaClient` every write to any resource advances it, otherwise only a list.
  public var observedRevision: UInt64 {
    let own = progress.value
    return own.isSynced ? source?.observedRevision ?? own.observed : 0
  }

  /// Returns once the first list was kept and handled and, after a takeover, every write of the
  /// previous leader. Throws when the task is cancelled.
  public func waitForSync() async throws { try await wait(for: progress.value.required) }

  /// Returns once `observedRevision` has reached `revision`. Throws when the task is cancelled.
  public func wait(for revision: UInt64) async throws {
    let own = source == nil ? revision : 0
    guard await progress.wait(until: { $0.isSynced && $0.observed >= own }) != nil else {
      throw CancellationError()
    }
    try await source?.wait(for: revision)
  }

  /// Returns once the handlers have run for every change that the store held at the call, or the
  /// task is cancelled. State that handlers keep is then as new as objects read before the call.
  public func waitForHandlers() async {
    await waitForHandlers(batches: state.withLockedValue { $0.storedBatches })
  }

  func waitForHandlers(batches: UInt64) async {
    await progress.wait { $0.handledBatches >= batches }
  }

  /// Returns once the store no longer holds the object with this UID, or the task is cancelled.
  func waitForDeletion(of key: ObjectKey, uid: String) async {
    while !Task.isCancelled {
      let batches = state.withLockedValue { $0.storedBatches }
      guard self[key]?.meta.uid == uid else { return }
      await waitForHandlers(batches: batches + 1)
    }
  }

  /// Whether every write to the store advances `observedRevision`.
  var followsReplica: Bool { client is any ReplicaClient }

  /// Makes later calls of `waitForSync` also wait for `revision`.
  func require(revision: UInt64) { progress.update { $0.required = revision } }

  /// Follows the resource until the task is cancelled. Once only.
  public func run() async {
    state.withLockedValue { state in
      precondition(!state.hasStarted, "an informer runs once")
      state.hasStarted = true
    }
    defer { end() }
    if let source { return await mirror(source) }
    // The first tries come fast: after a server's death the next one answers within moments.
    var retry = RetryPolicy()
    while !Task.isCancelled {
      let start = ContinuousClock.now
      let before = state.withLockedValue { $0.version }
      var failure = RetryPolicy.Failure.unreachable
      do {
        try await follow()
      } catch let status as APIStatus where status.code == 410 {
        state.withLockedValue { $0.version = nil }
      } catch {
        if Task.isCancelled { return }
        logger.debug("\(resource): \(error)")
        failure = RetryPolicy.Failure(error)
      }
      let advanced = state.withLockedValue { $0.version } != before
      // A watch that ends in due course is resumed at once, one that keeps breaking is not.
      // An overloaded server is also slow to fail, which is no sign of success.
      let healthy: Duration = .seconds(failure == .unreachable ? 5 : 120)
      if advanced || ContinuousClock.now - start > healthy { retry.reset() }
      if advanced, failure == .unreachable { continue }
      try? await retry.wait(after: failure)
    }
  }

  /// Releases the handlers and index functions. They capture informers, and these cycles would keep
  /// the objects and queues of every past term in memory.
  private func end() {
    ReconcileScope.current?.remove(self)
    let released = state.withLockedValue { state in
      state.hasEnded = true
      return (exchange(&state.handlers, with: []), state.store.takeIndexFunctions())
    }
    // The captures are deallocated outside the lock.
    withExtendedLifetime(released) {}
  }

  private func follow() async throws {
    if state.withLockedValue({ $0.version == nil }) { try await relist() }
    guard let version = state.withLockedValue({ $0.version }) else { return }
    guard let replica = client as? any ReplicaClient else {
      return try await client.watch(
        resource, namespace: namespace, after: version, options: options
      ) { self.apply($0) }
    }
    try await replica.watch(
      resource, namespace: namespace, after: version, options: options,
      receive: { self.apply($0) },
      progress: { revision in self.progress.update { $0.observed = max($0.observed, revision) } })
  }

  private func relist() async throws {
    var list: ObjectList
    if let replica = client as? any ReplicaClient {
      list = try await replica.list(
        resource, namespace: namespace, options: options, transform: transform)
    } else if let paging = client as? HTTPSClient {
      list = try await paging.list(
        resource, namespace: namespace, options: options, transform: transform)
    } else {
      list = try await client.list(resource, namespace: namespace, options: options)
      list.items = list.items.map(transform)
    }
    let revision = UInt64(list.resourceVersion) ?? 0
    let (deltas, handlers, mirrors) = state.withLockedValue { state in
      let deltas = state.store.replace(with: list.items, listRevision: revision)
      state.version = list.resourceVersion
      state.didStore(deltas)
      return (deltas, state.handlers, state.mirrors)
    }
    // Mirrors take the difference as a whole, so that they never hold a mix of two lists.
    for mirror in mirrors { mirror.receive(deltas) }
    for start in stride(from: 0, to: deltas.count, by: Self.chunkSize) {
      if start > 0 { await Task.yield() }
      call(handlers, with: deltas[start...].prefix(Self.chunkSize))
    }
    progress.update { progress in
      progress.isSynced = true
      progress.handledBatches += 1
      progress.observed = max(progress.observed, revision)
    }
  }

  private func apply(_ events: [WatchEvent]) {
    let kept = events.map { event in
      WatchEvent(kind: event.kind, object: transform(event.object))
    }
    let (deltas, handlers, mirrors) = state.withLockedValue { state in
      var deltas: [InformerDelta] = []
      deltas.reserveCapacity(kept.count)
      for event in kept where !state.hasEnded {
        if let delta = state.store.apply(event) { deltas.append(delta) }
        if let version = event.object.at("metadata", "resourceVersion")?.stringValue {
          state.version = version
        }
      }
      state.didStore(deltas)
      return (deltas, state.handlers, state.mirrors)
    }
    call(handlers, with: deltas[...])
    progress.update { $0.handledBatches += 1 }
    for mirror in mirrors { mirror.receive(deltas) }
  }

  private func call(_ handlers: [Handler], with deltas: ArraySlice<InformerDelta>) {
    guard !handlers.isEmpty else { return }
    Self.$handledResource.withValue(resource) {
      for delta in deltas {
        for handler in handlers { handler(delta) }
      }
    }
  }

  // MARK: Mirrors

  /// Replays the source's objects, then receives its changes until the task is cancelled.
  private func mirror(_ source: Informer) async {
    guard (try? await source.waitForSync()) != nil else { return }
    state.withLockedValue { $0.deferred = [:] }
    defer { source.state.withLockedValue { $0.mirrors.removeAll { $0 === self } } }
    await replay(source.attach(self))
    while !Task.isCancelled {
      let changes: [InformerDelta] = state.withLockedValue { state in
        let changes = Array((state.deferred ?? [:]).values)
        state.deferred = changes.isEmpty ? nil : [:]
        return changes
      }
      if changes.isEmpty { break }
      await replay(changes.sorted { $0.revision < $1.revision })
    }
    if Task.isCancelled { return }
    progress.update { $0.isSynced = true }
    await progress.wait { _ in false }
  }

  /// Registers a mirror and returns the objects that precede the first change it will receive.
  private func attach(_ mirror: Informer) -> [InformerDelta] {
    let objects = state.withLockedValue { state in
      state.mirrors.append(mirror)
      return state.store.objects
    }
    return objects.map {
      InformerDelta(key: $0, old: nil, new: $1, revision: ObjectStore.revision(of: $1))
    }
  }

  private func replay(_ changes: [InformerDelta]) async {
    for start in stride(from: 0, to: changes.count, by: Self.chunkSize) {
      if Task.isCancelled { return }
      let (deltas, handlers) = state.withLockedValue { state in
        let chunk = changes[start...].prefix(Self.chunkSize)
        return (chunk.flatMap { state.store.skip(to: $0) }, state.handlers)
      }
      call(handlers, with: deltas[...])
      await Task.yield()
    }
  }

  /// Takes changes of the source, on the thread that received them.
  private func receive(_ deltas: [InformerDelta]) {
    defer { progress.update { $0.handledBatches += 1 } }
    let handlers: [Handler] = state.withLockedValue { state in
      state.didStore(state.deferred == nil ? deltas : [])
      guard state.deferred == nil else {
        for delta in deltas { state.deferred?[delta.key] = delta }
        return []
      }
      for delta in deltas where !state.hasEnded { state.store.set(delta.key, delta.new) }
      return state.handlers
    }
    call(handlers, with: deltas[...])
  }
}
