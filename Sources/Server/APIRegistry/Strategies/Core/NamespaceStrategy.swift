import JSONDocument
import Keyspace
import KubernetesCore

final class NamespaceStrategy: ResourceStrategy {
  let traits: ResourceTraits = .deletesByUID
  let subresources: [String: Subresource] = ["finalize": Subresource(scope: .allExceptStatus)]

  func prepareForCreate(_ namespace: inout JSONValue, _ context: RequestContext) {
    namespace.set(
      .string(namespace.meta.name), at: "metadata", "labels", "kubernetes.io/metadata.name")
    var finalizers = namespace.at("spec", "finalizers")?.arrayValue ?? []
    if !finalizers.contains("kubernetes") { finalizers.append("kubernetes") }
    namespace.set(.array(finalizers), at: "spec", "finalizers")
    namespace["status"] = ["phase": "Active"]
  }

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    // Only the `finalize` subresource changes `spec.finalizers`.
    if subresource.isEmpty { new.set(old.at("spec", "finalizers"), at: "spec", "finalizers") }
  }

  func restoreSentFields(
    in object: inout JSONValue, from sent: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    if subresource.isEmpty { object.set(sent.at("spec", "finalizers"), at: "spec", "finalizers") }
  }

  func markDeleted(_ namespace: JSONValue, _ deletion: Deletion) -> JSONValue {
    // The first propagation policy holds until the namespace is empty.
    if namespace.meta.isBeingDeleted, delaysRemoval(of: namespace) { return namespace }
    var marked = namespace
    deletion.setFinalizers(of: &marked)
    guard !namespace.meta.isBeingDeleted else { return marked }
    deletion.setTimestamp(of: &marked)
    Deletion.incrementGeneration(of: &marked)
    marked.set("Terminating", at: "status", "phase")
    return marked
  }

  func delaysRemoval(of namespace: JSONValue) -> Bool {
    namespace.at("spec", "finalizers")?.arrayValue?.isEmpty == false
  }

  func mutations(onMarking namespace: JSONValue) -> [Mutation] {
    [NamespaceGuard.touch(namespace.meta.name)]
  }

  func keysRemoved(with namespace: JSONValue, in registry: Registry) -> [Key] {
    [NamespaceGuard.key(namespace.meta.name)]
  }
}
