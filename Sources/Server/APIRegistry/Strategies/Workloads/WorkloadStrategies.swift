import JSONDocument
import KubernetesCore

final class PodTemplateStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration
  let disabledFields: [[String]] = PodStrategy.disabledFields(ofSpecAt: ["template", "spec"])

  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    Workload.isNewGeneration(object, old: old)
      ? ObjectWarnings.template(object["template"], "template") : []
  }
}

final class ReplicationControllerStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.tracksGeneration, .orphansByDefault]
  let disabledFields: [[String]] = Workload.disabledFields

  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    // On an update, kube-apiserver checks the template that is replaced.
    Workload.warnings(for: object, old: old) { Workload.templateWarnings(old ?? object) }
  }
}

final class ReplicaSetStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration
  let disabledFields: [[String]] = Workload.disabledFields

  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    Workload.warnings(for: object, old: old) { Workload.templateWarnings(object) }
  }
}

final class DeploymentStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration
  let subresources: [String: Subresource] = ["status": .status(preserving: ["labels"])]
  let disabledFields: [[String]] = Workload.disabledFields

  /// Counts annotations, because the controller copies them to its ReplicaSets.
  func changesDesiredState(_ new: JSONValue, old: JSONValue, _ info: ResourceInfo) -> Bool {
    new.meta.annotations.dictionary != old.meta.annotations.dictionary
  }

  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    Workload.warnings(for: object, old: old) { Workload.templateWarnings(object) }
  }
}

final class StatefulSetStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration
  // KEP-961, maxUnavailable.
  let disabledFields: [[String]] =
    Workload.disabledFields + [["spec", "updateStrategy", "rollingUpdate", "maxUnavailable"]]

  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    (Workload.isNewGeneration(object, old: old) ? Workload.templateWarnings(object) : [])
      + ObjectWarnings.statefulSet(object)
  }
}

/// The parts that the strategies of kinds with a pod template share.
enum Workload {
  /// The feature-gated fields in `spec.template`.
  static let disabledFields: [[String]] = PodStrategy.disabledFields(
    ofSpecAt: ["spec", "template", "spec"])

  /// Whether a write creates the object or changes its desired state.
  static func isNewGeneration(_ object: JSONValue, old: JSONValue?) -> Bool {
    guard let old else { return true }
    return object.at("metadata", "generation") != old.at("metadata", "generation")
  }

  static func templateWarnings(_ object: JSONValue) -> [String] {
    ObjectWarnings.template(object.at("spec", "template"), "spec.template")
  }

  /// Returns the warnings for the name of a new object and for the spec of a new generation.
  static func warnings(for object: JSONValue, old: JSONValue?, spec: () -> [String]) -> [String] {
    guard isNewGeneration(object, old: old) else { return [] }
    return (old == nil ? ObjectWarnings.workloadName(object) : []) + spec()
  }
}
