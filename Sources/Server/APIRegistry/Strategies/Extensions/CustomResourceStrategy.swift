import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// The strategy of all custom resources. Their schemas come with `ResourceInfo.custom`.
final class CustomResourceStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.tracksGeneration, .requiresResourceVersion]
  let subresources: [String: Subresource] = ["status": .status(preserving: Subresource.allMetadata)]

  private static let deletionPath: [[UInt8]] = [
    Array("metadata".utf8), Array("deletionTimestamp".utf8),
  ]

  func restoreSentFields(
    in object: inout JSONValue, from sent: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    guard subresource == "status" else { return }
    for name in Subresource.userMetadata {
      let value = sent.at("metadata", name)
      // Setting an unchanged value would copy the object.
      if value != object.at("metadata", name) { object.set(value, at: "metadata", name) }
    }
  }

  /// Counts the status if it has no subresource.
  func changesDesiredState(_ new: JSONValue, old: JSONValue, _ info: ResourceInfo) -> Bool {
    info.custom?.hasStatus == false && new["status"] != old["status"]
  }

  /// Validates the object against the schema and its CEL rules.
  func validate(_ object: JSONValue, _ write: WriteRequest, errors: inout [FieldError]) {
    guard let custom = write.info.custom else { return }
    let verdict = custom.validate(
      object, old: write.old, after: errors, isStatusUpdate: write.subresource == "status")
    for warning in verdict.warnings { write.context.warnings.add(warning) }
    errors += verdict.errors
  }

  /// Warns of new unqualified finalizers, which built-in kinds reject.
  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    Set(object.meta.finalizers).subtracting(old?.meta.finalizers ?? [])
      .subtracting(NameRules.standardFinalizers).sorted().filter { !$0.contains("/") }
      .map { name in
        "metadata.finalizers: \(GoFormat.quoted(name)): prefer a domain-qualified finalizer name "
          + (name.contains(".") ? "including a path (/) " : "")
          + "to avoid accidental conflicts with other finalizer writers"
      }
  }

  /// Fences a create on its CRD, which must exist and not be terminating.
  func extend(_ plan: inout WritePlan, _ write: WriteRequest) throws(APIStatus) {
    guard write.old == nil, let custom = write.info.custom else { return }
    let key = CustomResources.key(ofDefinition: custom.definition)
    guard let entry = write.registry.store.current().get(key) else { throw .unknownResource }
    if JSONScan.range(of: Self.deletionPath, in: entry.value) != nil {
      throw .forbidden(
        write.info.gvr, name: plan.object.meta.name,
        "create not allowed while custom resource definition is terminating")
    }
    plan.compares.append(Compare(key: key, revision: entry.modRevision))
  }
}
