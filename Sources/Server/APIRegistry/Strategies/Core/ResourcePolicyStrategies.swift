import JSONDocument
import KubernetesCore
import KubernetesRules

final class LimitRangeStrategy: ResourceStrategy {
  let traits: ResourceTraits = .createsOnUpdate
  let nullableLists: [[String]] = [["spec", "limits"]]

  func assignName(to object: inout JSONValue) {
    guard object.shownName.isEmpty else { return }
    object.set(.string(Identifier.uuid()), at: "metadata", "name")
  }
}

final class ResourceQuotaStrategy: ResourceStrategy {
  /// Fences in-flight creates, which were admitted without this quota or with its previous spec.
  func extend(_ plan: inout WritePlan, _ write: WriteRequest) {
    if let old = write.old, plan.object["spec"] == old["spec"] { return }
    plan.mutations.append(NamespaceGuard.touch(plan.object.meta.namespace))
  }
}

final class PriorityClassStrategy: ResourceStrategy {
  let traits: ResourceTraits = .initializesGeneration

  func checkDeletion(ofName name: String, _ info: ResourceInfo) throws(APIStatus) {
    guard Validation.systemPriorities[name] != nil else { return }
    throw .forbidden(info.gvr, name: name, "this is a system priority class and cannot be deleted")
  }
}
