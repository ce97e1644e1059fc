import JSONDocument
import KubernetesCore

extension StateReader {
  private static let maximumOwners: Int = 4

  /// Returns the controllers above an object, of any kind, the nearest first.
  func controllers(of subject: Subject) -> [Subject] {
    var chain: [Subject] = []
    while chain.count < Self.maximumOwners,
      let reference = object(chain.last ?? subject)?.meta.controller, reference.kind != "Node",
      let owner = find(reference, from: subject.namespace), owner != subject, !chain.contains(owner)
    {
      chain.append(owner)
    }
    return chain
  }

  /// Returns the workloads that a custom object controls directly.
  func workloads(controlledBy subject: Subject) -> [Subject] {
    guard !subject.namespace.isEmpty, let owner = object(subject).map(CoreV1.Pod.init),
      BuiltInResources.resource(apiVersion: owner.apiVersion, kind: owner.kind) == nil
    else { return [] }
    return podSources(in: subject.namespace).filter {
      $0.object.meta.controller?.uid == owner.metadata.uid
    }.map(\.subject)
  }

  /// Tries the regular plurals of a custom kind, which saves reading every CRD.
  private func find(_ reference: OwnerReference, from namespace: String) -> Subject? {
    guard BuiltInResources.resource(apiVersion: reference.apiVersion, kind: reference.kind) == nil
    else { return Subject(reference, in: namespace) }
    let (kind, group) = (reference.kind.lowercased(), reference.apiVersion.prefix { $0 != "/" })
    let plurals: [String] = ["\(kind)s", "\(kind)es", "\(kind.dropLast())ies", kind]
    return [namespace, ""].flatMap { scope in
      plurals.map { Subject(resource: "\($0).\(group)", namespace: scope, name: reference.name) }
    }.first { object($0) != nil }
  }
}
