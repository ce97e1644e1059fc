import Crypto
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import Logging
import Synchronization

/// The custom resources that this server serves: the stored CRDs, each compiled when it changes.
package final class CustomResources: Sendable {
  /// The objects that the CRD controller must reconcile.
  package struct Work: Sendable {
    package var definitions: Set<String> = []
    /// Group versions whose local APIService may be missing or obsolete.
    package var groupVersions: Set<CustomCatalogue.GroupVersion> = []

    package init() {}

    package var isEmpty: Bool { definitions.isEmpty && groupVersions.isEmpty }

    package mutating func formUnion(_ other: Work) {
      definitions.formUnion(other.definitions)
      groupVersions.formUnion(other.groupVersions)
    }
  }

  private struct State {
    var catalogue: CustomCatalogue = CustomCatalogue()
    var work: Work = Work()
    var reconciledCount: Int = 0
    /// Documents about the present catalogue.
    var documents: [String: [UInt8]] = [:]
    var nextWatcher = 0
    var watchers: [GroupVersionResource: [Int: @Sendable () -> Void]] = [:]
    /// Resources watched since the last change. One may have been removed just before.
    var newlyWatched: Set<GroupVersionResource> = []
  }

  package static let definitions = GroupVersionResource(
    group: "apiextensions.k8s.io", resource: "customresourcedefinitions")
  package static let prefix = Key(
    resource: definitions.resource, group: definitions.group, namespace: nil, name: "")

  private let logger: Logger
  private let entries: ChangedEntries
  private let state = Mutex(State())
  /// An element whenever a definition has changed; several changes may come as one.
  package let changes: AsyncStream<Void>
  private let changed: AsyncStream<Void>.Continuation

  init(store: any EventStore, logger: Logger) {
    self.logger = logger
    (changes, changed) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    entries = ChangedEntries(store, prefix: Self.prefix)
    entries.begin { [changed] in changed.yield() }
    changed.yield()
  }

  package static func key(ofDefinition name: String) -> Key {
    Key(resource: definitions.resource, group: definitions.group, namespace: "", name: name)
  }

  package func stop() {
    entries.stop()
    changed.finish()
  }

  /// Wakes the CRD controller.
  package func wake() { changed.yield() }

  /// The number of CRD changes parsed, and of CRDs passed to the controller, since the start.
  package var counts: (parsed: Int, reconciled: Int) {
    (entries.takenCount, state.withLock { $0.reconciledCount })
  }

  /// The custom resources as of now. Holding the value across a change makes that change copy it.
  package func current() -> CustomCatalogue {
    let (catalogue, ended) = state.withLock { state in
      let ended = refresh(&state)
      return (state.catalogue, ended)
    }
    for end in ended { end() }
    return catalogue
  }

  /// Returns the work caused by the changes since the last call.
  package func takeWork() -> Work {
    _ = current()
    return state.withLock { state in
      defer { state.work = Work() }
      state.reconciledCount += state.work.definitions.count
      return state.work
    }
  }

  /// Compiles the changed CRDs.
  ///
  /// - Returns: The callbacks of watches whose resource is no longer served.
  private func refresh(_ state: inout State) -> [@Sendable () -> Void] {
    let changes = entries.take()
    guard !changes.isEmpty else { return [] }
    var suspects = state.newlyWatched
    state.newlyWatched = []
    state.documents = [:]
    for (key, value, revision) in changes {
      let name = ChangedEntries.name(in: key)
      let change: CustomCatalogue.Change
      if let value, let object = try? JSONValue(parsing: value) {
        change = state.catalogue.set(
          name, to: object, revision: revision, hash: Self.storageVersionHash)
        state.work.definitions.insert(name)
      } else {
        if value != nil {
          logger.warning("cannot parse CRD \(key); its custom resources are not served")
        }
        change = state.catalogue.remove(name)
      }
      state.work.definitions.formUnion(change.rivals)
      state.work.groupVersions.formUnion(change.groupVersions)
      suspects.formUnion(change.replaced)
    }
    var ended: [@Sendable () -> Void] = []
    for gvr in suspects
    where state.catalogue.resource(group: gvr.group, version: gvr.version, resource: gvr.resource)
      == nil
    {
      ended += (state.watchers.removeValue(forKey: gvr) ?? [:]).values
    }
    return ended
  }

  /// Has `end` called once the resource is no longer served.
  ///
  /// - Returns: what takes that back.
  package func whenGone(_ resource: GroupVersionResource, _ end: @escaping @Sendable () -> Void)
    -> @Sendable () -> Void
  {
    let number = state.withLock { state in
      state.nextWatcher += 1
      state.watchers[resource, default: [:]][state.nextWatcher] = end
      state.newlyWatched.insert(resource)
      return state.nextWatcher
    }
    return { [weak self] in
      self?.state.withLock { state in
        state.watchers[resource]?[number] = nil
        if state.watchers[resource]?.isEmpty == true { state.watchers[resource] = nil }
      }
    }
  }

  /// A document about the present resources, made when first asked for.
  package func document(_ name: String, make: (CustomCatalogue) -> [UInt8]) -> [UInt8] {
    let catalogue = current()
    if let known = state.withLock({ $0.documents[name] }) { return known }
    let bytes = make(catalogue)
    state.withLock { state in
      if state.catalogue.generation == catalogue.generation { state.documents[name] = bytes }
    }
    return bytes
  }

  /// Discovery's hash of what is stored: upstream's is the first eight bytes of a SHA-256.
  package static func storageVersionHash(_ info: ResourceInfo) -> String {
    let text = "\(info.group)/\(info.storageGVR.version)/\(info.kind)"
    return Base64.encode(Array(SHA256.hash(data: Array(text.utf8)).prefix(8)))
  }
}
