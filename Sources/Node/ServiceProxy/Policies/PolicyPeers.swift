import JSONDocument
import KubernetesClient

/// The pods and namespaces of the whole cluster. Only those pay for it who have policies.
final class PolicyPeers: Sendable {
  private let podObjects: Informer
  private let namespaceObjects: Informer
  private let task: Task<Void, Never>

  /// - Parameter changed: also called once everything is known.
  init(client: any KubernetesClient, changed: @escaping @Sendable () -> Void) {
    let pods = Informer(client: client, resource: .pods, transform: PolicyPod.reduced)
    let namespaces = Informer(client: client, resource: .namespaces)
    pods.addHandler { delta in
      // Who has no address is of no interest yet.
      func pod(_ object: JSONValue?) -> PolicyPod? {
        object.flatMap(PolicyPod.init).flatMap { $0.addresses.isEmpty ? nil : $0 }
      }
      let (old, new) = (pod(delta.old), pod(delta.new))
      if let old, let new, old.isAlike(new) { return }
      if old != nil || new != nil { changed() }
    }
    namespaces.addHandler { delta in
      func labels(_ object: JSONValue?) -> JSONValue? { object?.at("metadata", "labels") }
      if labels(delta.old) != labels(delta.new) || delta.new == nil { changed() }
    }
    podObjects = pods
    namespaceObjects = namespaces
    task = Task {
      await withTaskGroup(of: Void.self) { group in
        group.addTask { await pods.run() }
        group.addTask { await namespaces.run() }
        group.addTask {
          try? await pods.waitForSync()
          try? await namespaces.waitForSync()
          changed()
        }
      }
    }
  }

  func stop() { task.cancel() }

  var isKnown: Bool { podObjects.isSynced && namespaceObjects.isSynced }

  var pods: [PolicyPod] { podObjects.list().compactMap(PolicyPod.init) }

  /// The labels of each.
  var namespaces: [String: JSONObject] {
    Dictionary(
      namespaceObjects.list().map { namespace in
        (
          namespace.at("metadata", "name")?.stringValue ?? "",
          namespace.at("metadata", "labels")?.objectValue ?? JSONObject()
        )
      }, uniquingKeysWith: { first, _ in first })
  }
}
