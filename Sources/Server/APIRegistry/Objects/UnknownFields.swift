import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

extension FieldValidation {
  /// Like `prune`, for a server that may hold the objects of a newer Kubernetes.
  ///
  /// - Parameter keepsUnknown: Whether the unknown fields of a built-in kind stay, unreported.
  package static func prune(
    _ object: inout JSONValue, resource: ResourceInfo, stored: JSONValue?, keepsUnknown: Bool
  ) -> Findings {
    guard keepsUnknown, resource.custom == nil else {
      return prune(&object, resource: resource, stored: stored)
    }
    let sent = object
    var findings = prune(&object, resource: resource, stored: stored)
    guard findings.mismatch == nil, !findings.unknown.isEmpty else { return findings }
    restore(Set(findings.unknown), from: sent, in: &object, at: "")
    findings.unknown = []
    return findings
  }

  private static func restore(
    _ paths: Set<String>, from sent: JSONValue, in pruned: inout JSONValue, at path: String
  ) {
    guard paths.contains(where: { $0.hasPrefix(path) }) else { return }
    if let elements = sent.arrayValue, var kept = pruned.arrayValue, kept.count == elements.count {
      for index in kept.indices {
        restore(paths, from: elements[index], in: &kept[index], at: "\(path)[\(index)]")
      }
      pruned = .array(kept)
    }
    for (name, value) in sent.objectValue ?? JSONObject() {
      let inner = path.isEmpty ? name : "\(path).\(name)"
      if paths.contains(inner) {
        if !value.isNull { pruned[name] = value }
      } else if var member = pruned[name] {
        restore(paths, from: value, in: &member, at: inner)
        pruned[name] = member
      }
    }
  }
}
