import JSONDocument
import KubernetesCore
import KubernetesRules

final class CustomResourceDefinitionStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.tracksGeneration, .requiresResourceVersion, .deletesByUID]
  let subresources: [String: Subresource] = ["status": .status(hasTable: false)]

  func prepareForCreate(_ crd: inout JSONValue, _ context: RequestContext) {
    crd["status"] = [
      "conditions": .null, "acceptedNames": ["plural": "", "kind": ""],
      "storedVersions": .array(Self.storageVersion(of: crd).map { [$0] } ?? []),
    ]
  }

  /// Adds a new storage version to `status.storedVersions`.
  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    guard subresource.isEmpty, let version = Self.storageVersion(of: new) else { return }
    let stored = new.at("status", "storedVersions")?.arrayValue ?? []
    guard !stored.contains(version) else { return }
    new.set(.array(stored + [version]), at: "status", "storedVersions")
  }

  func warnings(for crd: JSONValue, old: JSONValue?) -> [String] {
    let known = old.map { CustomResourceDefinition.unknownFormats(in: $0) } ?? []
    return CustomResourceDefinition.unknownFormats(in: crd).filter { !known.contains($0) }
      .map { "unrecognized format \(GoFormat.quoted($0))" }
  }

  /// Starts the cleanup of the custom resources, whatever the propagation policy.
  func markDeleted(_ crd: JSONValue, _ deletion: Deletion) -> JSONValue {
    var marked = crd
    guard !crd.meta.isBeingDeleted else {
      deletion.setFinalizers(of: &marked)
      marked.set(.int(0), at: "metadata", "deletionGracePeriodSeconds")
      return marked
    }
    var finalizers = crd.meta.finalizers
    if !finalizers.contains(DefinitionPlanner.finalizer) {
      finalizers.append(DefinitionPlanner.finalizer)
    }
    marked.set(.array(finalizers.map { .string($0) }), at: "metadata", "finalizers")
    deletion.setTimestamp(of: &marked)
    DefinitionPlanner.mark(&marked, .pending, now: WallClock.now())
    return marked
  }

  private static func storageVersion(of crd: JSONValue) -> JSONValue? {
    crd.at("spec", "versions")?.arrayValue?.first { $0["storage"] == true }?["name"]
  }
}
