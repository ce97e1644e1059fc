import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// The strategy of DaemonSets, which count their template changes in an annotation.
final class DaemonSetStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration
  let disabledFields: [[String]] = Workload.disabledFields

  private static let annotation: [String] = [
    "metadata", "annotations", "deprecated.daemonset.template.generation",
  ]

  func addOwnedFields(toCreated object: inout JSONValue) { Self.startCounting(&object) }

  func completeCreate(_ object: inout JSONValue, _ context: RequestContext) {
    Self.startCounting(&object)
  }

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    guard subresource.isEmpty else {
      return new.set(old.at(path: Self.annotation), path: Self.annotation[...])
    }
    // Templates are compared with their defaults, and quantities by value.
    Defaulting.apply(to: &new, resource: info, stored: old)
    let restated = EqualAmounts.restate(old, as: new, resource: info)
    let isChanged = new.at("spec", "template") != restated.at("spec", "template")
    let before = Self.templateGeneration(of: old) ?? 1
    Self.setTemplateGeneration(isChanged ? before &+ 1 : before, of: &new)
  }

  func restoreSentFields(
    in object: inout JSONValue, from sent: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    // kube-apiserver decodes a missing annotation as zero.
    Self.setTemplateGeneration(Self.templateGeneration(of: sent) ?? 0, of: &object)
  }

  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    if let old, object.at("spec", "template") == old.at("spec", "template") { return [] }
    return Workload.templateWarnings(object)
  }

  private static func startCounting(_ object: inout JSONValue) {
    setTemplateGeneration(max(templateGeneration(of: object) ?? 1, 1), of: &object)
  }

  private static func templateGeneration(of object: JSONValue) -> Int64? {
    object.at(path: annotation)?.stringValue.flatMap { Int64($0) }
  }

  private static func setTemplateGeneration(_ number: Int64, of object: inout JSONValue) {
    object.set(.string(String(number)), path: annotation[...])
  }
}
