import JSONDocument
import KubernetesClient
import KubernetesCore

/// Queues the services that an event concerns: those that changed, and those whose pods did.
struct ServiceQueue: Sendable {
  let queue = WorkQueue<ObjectKey>()
  let services: Informer
  let pods: Informer
  private let labeledPods: LabelIndex

  init(_ context: ControllerContext) {
    services = context.informers.informer(.services)
    pods = context.informers.informer(.pods)
    labeledPods = LabelIndex(pods)
    let selectors = SelectorIndex(services) { ServiceEndpoints.selector($0) }
    let queue = queue
    services.addHandler { queue.add($0.key, for: $0) }
    pods.addHandler { delta in
      if let old = delta.old, let new = delta.new, Self.looksSame(old, new) { return }
      for service in selectors.objects(selecting: delta) {
        // A pod without an address is no endpoint yet.
        if CoreV1.Pod(delta.object).status.podIP.isEmpty {
          queue.wake(service.key, by: delta.revision)
        } else {
          queue.add(service.key, cause: delta.revision)
        }
      }
    }
  }

  /// Whether no service can tell the difference.
  private static func looksSame(_ old: JSONValue, _ new: JSONValue) -> Bool {
    let (before, after) = (CoreV1.Pod(old), CoreV1.Pod(new))
    return old.at("metadata", "labels") == new.at("metadata", "labels")
      && before.isReady == after.isReady && before.status.phase == after.status.phase
      && old.meta.isBeingDeleted == new.meta.isBeingDeleted
      && old.at("status", "podIPs") == new.at("status", "podIPs")
      && old.at("status", "podIP") == new.at("status", "podIP")
      && before.spec.nodeName == after.spec.nodeName && old.meta.uid == new.meta.uid
  }

  func pods(of service: JSONValue) -> [JSONValue] {
    labeledPods.objects(in: service.meta.namespace, matching: ServiceEndpoints.selector(service))
  }
}
