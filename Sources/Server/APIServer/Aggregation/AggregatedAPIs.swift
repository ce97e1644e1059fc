import JSONDocument
import Keyspace
import KubernetesCore
import Synchronization

/// The APIs that other servers answer for, as the APIServices in the store say, and what those
/// servers say of themselves.
final class AggregatedAPIs: Sendable {
  /// What a server said of one of its APIs when it was last asked.
  struct Description: Sendable, Hashable {
    /// Its APIResourceList.
    var resources: JSONValue?
    /// Its entry in the index of OpenAPI v3.
    var openAPIv3: JSONValue?
    /// Its Swagger 2.0 document, and the tag by which it tells whether that has changed.
    var openAPIv2: JSONValue?
    var openAPIv2Tag = ""
  }

  private struct State {
    /// The APIServices that name a Service, and that of resource metrics, by name.
    var objects: [String: JSONValue] = [:]
    var services: [AggregatedService] = []
    var ownMetrics: AggregatedService?
    var descriptions: [String: Description] = [:]
    /// Each with the generation of the custom resources that it includes.
    var documents: [String: (generation: UInt64, bytes: [UInt8])] = [:]
    /// Counts changes, so that a document made of an older state is not kept.
    var changes = 0
  }

  static let resource = GroupVersionResource(
    group: "apiregistration.k8s.io", resource: "apiservices")
  static let prefix = Key(
    resource: resource.resource, group: resource.group, namespace: nil, name: "")

  private let servesResourceMetrics: Bool
  private let state = Mutex(State())
  /// Requests for everything else must not wait for the lock.
  private let hasAny = Atomic<Bool>(false)
  private let entries: ChangedEntries
  /// An element whenever something has changed that availability may hang on; several changes may
  /// come as one.
  let changes: AsyncStream<Void>
  private let changed: AsyncStream<Void>.Continuation

  init(store: any EventStore, servesResourceMetrics: Bool) {
    self.servesResourceMetrics = servesResourceMetrics
    (changes, changed) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    entries = ChangedEntries(store, prefix: Self.prefix)
    entries.begin { [weak self] in self?.refresh() }
    refresh()
  }

  func stop() {
    entries.stop()
    changed.finish()
  }

  /// Has availability looked at again.
  func wake() { changed.yield() }

  /// The number of APIService changes parsed since the start.
  var parsedCount: Int { entries.takenCount }

  private func refresh() {
    let isAffected = state.withLock { state in
      let before = state.objects
      for (key, value, _) in entries.take() {
        let name = ChangedEntries.name(in: key)
        let object = value.flatMap { try? JSONValue(parsing: $0) }
        let isKept =
          name == ResourceMetricsAPI.serviceName || object.flatMap { AggregatedService($0) } != nil
        state.objects[name] = isKept ? object : nil
      }
      updateServices(&state)
      return state.objects != before
    }
    if isAffected { changed.yield() }
  }

  private func updateServices(_ state: inout State) {
    let services = state.objects.sorted { $0.key < $1.key }
      .compactMap { AggregatedService($0.value) }.sorted(by: AggregatedService.isBefore)
    let registered = state.objects[ResourceMetricsAPI.serviceName]
    let isBuiltIn = servesResourceMetrics && !services.contains { $0.group == ResourceMetricsAPI.group }
    state.ownMetrics = (registered ?? (isBuiltIn ? ResourceMetricsAPI.defaultAPIService : nil))
      .flatMap { AggregatedService(ownMetrics: $0) }
    guard state.services != services else { return }
    state.services = services
    state.descriptions = state.descriptions.filter { name, _ in
      services.contains { $0.name == name }
    }
    state.documents = [:]
    state.changes += 1
    hasAny.store(!services.isEmpty, ordering: .releasing)
  }

  // MARK: What there is

  var isEmpty: Bool { !hasAny.load(ordering: .acquiring) }

  /// The API of resource metrics where this server itself answers for it.
  var ownMetrics: AggregatedService? { state.withLock { $0.ownMetrics } }

  /// Those first that are preferred.
  var services: [AggregatedService] { isEmpty ? [] : state.withLock { $0.services } }

  func service(group: String, version: String) -> AggregatedService? {
    services.first { $0.group == group && $0.version == version }
  }

  /// The API that a request is for; nil where this server answers itself.
  func service(of info: RequestInfo) -> AggregatedService? {
    guard !isEmpty else { return nil }
    if info.isResource { return service(group: info.group, version: info.version) }
    let segments = info.path.split(separator: "/", maxSplits: 3)
    guard segments.count >= 3, segments[0] == "apis" else { return nil }
    return service(group: String(segments[1]), version: String(segments[2]))
  }

  func description(of service: AggregatedService) -> Description? {
    state.withLock { $0.descriptions[service.name] }
  }

  /// Keeps what an API has, before its server is asked for more.
  func learn(_ resources: JSONValue?, of service: AggregatedService) {
    state.withLock { state in
      if let known = state.descriptions[service.name], known.resources == resources { return }
      state.descriptions[service.name, default: Description()].resources = resources
      state.documents = [:]
      state.changes += 1
    }
  }

  func describe(_ service: AggregatedService, _ description: Description) {
    state.withLock { state in
      guard state.descriptions[service.name] != description else { return }
      state.descriptions[service.name] = description
      state.documents = [:]
      state.changes += 1
    }
  }

  /// Returns a document about the aggregated APIs and one generation of the custom resources,
  /// cached until either changes.
  func document(_ name: String, generation: UInt64, make: ([Description]) -> [UInt8])
    -> [UInt8]
  {
    let (known, changes, descriptions) = state.withLock { state in
      (
        state.documents[name], state.changes,
        state.services.compactMap { state.descriptions[$0.name] }
      )
    }
    if let known, known.generation == generation { return known.bytes }
    let bytes = make(descriptions)
    state.withLock { state in
      if state.changes == changes { state.documents[name] = (generation, bytes) }
    }
    return bytes
  }
}
