import JSONDocument
import KubernetesClient
import KubernetesCore

/// The ConfigMaps and Secrets that are in volumes of this node's pods.
///
/// Each is fetched when a pod needs it first, and then looked at every few seconds, once for all pods
/// of the node: a watch for each would cost the servers a connection, and most never change.
actor ReferencedObjects {
  struct Reference: Sendable, Hashable {
    var resource: GroupVersionResource
    var key: ObjectKey
  }

  private struct Entry {
    /// Nil: there is none.
    var object: JSONValue?
    /// The uids of pods.
    var readers: Set<String> = []

    /// What is immutable can only be deleted, which its volumes outlive.
    var isSettled: Bool { object?["immutable"]?.boolValue == true }
  }

  static let pollMilliseconds: Int64 = 5_000

  private let client: any KubernetesClient
  private var entries: [Reference: Entry] = [:]

  init(client: any KubernetesClient) { self.client = client }

  /// The object as a pod's volume shows it; nil: there is none.
  func object(_ reference: Reference, for pod: String) async throws -> JSONValue? {
    if let entry = entries[reference], entry.readers.contains(pod) { return entry.object }
    // A pod that starts gets what there is now.
    let object = try await fetch(reference)
    entries[reference, default: Entry()].object = object
    entries[reference]?.readers.insert(pod)
    return object
  }

  func forget(_ pod: String) {
    for reference in Array(entries.keys) {
      entries[reference]?.readers.remove(pod)
      if entries[reference]?.readers.isEmpty == true { entries[reference] = nil }
    }
  }

  /// Looks at all objects again.
  ///
  /// - Returns: the pods that have one which changed.
  func refresh() async -> Set<String> {
    var changed: Set<String> = []
    for (reference, entry) in entries where !entry.isSettled {
      let fresh: JSONValue?
      do {
        fresh = try await fetch(reference)
      } catch {
        // What can't be had now stays as it is.
        continue
      }
      guard let known = entries[reference],
        known.object?.meta.resourceVersion != fresh?.meta.resourceVersion
      else { continue }
      entries[reference]?.object = fresh
      changed.formUnion(known.readers)
    }
    return changed
  }

  private func fetch(_ reference: Reference) async throws -> JSONValue? {
    do {
      return try await client.get(
        reference.resource, namespace: reference.key.namespace, name: reference.key.name)
    } catch let status as APIStatus where status.code == 404 {
      return nil
    }
  }
}
