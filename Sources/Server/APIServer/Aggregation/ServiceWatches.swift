import Keyspace
import Synchronization

/// Watches the Services and EndpointSlices of aggregated APIs, and counts the changes of each.
struct ServiceWatches {
  private struct Service: Hashable {
    var namespace: String
    var name: String

    init(_ api: AggregatedService) { (namespace, name) = (api.namespace, api.service) }
  }

  private final class Watch: Sendable {
    let subscription: ChangeSubscription
    let changes: Atomic<Int> = Atomic(0)

    init(_ service: Service, store: any EventStore) {
      let (namespace, name) = (service.namespace, service.name)
      subscription = ChangeSubscription(
        store,
        prefixes: [
          Key(resource: "services", group: "", namespace: namespace, name: name),
          Key(
            resource: "endpointslices", group: "discovery.k8s.io", namespace: namespace, name: name),
        ])
    }
  }

  private let store: any EventStore
  private let changed: @Sendable () -> Void
  private var watches: [Service: Watch] = [:]

  /// - Parameter changed: Called after each change, on any thread.
  init(store: any EventStore, changed: @escaping @Sendable () -> Void) {
    self.store = store
    self.changed = changed
  }

  /// Watches the Services of exactly these APIs.
  mutating func follow(_ apis: [AggregatedService]) {
    let wanted = Set(apis.map(Service.init))
    for service in Set(watches.keys).subtracting(wanted) {
      watches.removeValue(forKey: service)?.subscription.stop()
    }
    for service in wanted where watches[service] == nil {
      let watch = Watch(service, store: store)
      watch.subscription.begin { [weak watch, changed] in
        watch?.changes.add(1, ordering: .sequentiallyConsistent)
        changed()
      }
      watches[service] = watch
    }
  }

  func changeCount(of api: AggregatedService) -> Int {
    watches[Service(api)]?.changes.load(ordering: .sequentiallyConsistent) ?? 0
  }
}
