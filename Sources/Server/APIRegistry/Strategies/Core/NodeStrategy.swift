import JSONDocument
import KubernetesCore

final class NodeStrategy: ResourceStrategy {
  // A kubelet registers its node with a status.
  let traits: ResourceTraits = .keepsStatusOnCreate
  let subresources: [String: Subresource] = ["proxy": Subresource(handler: .connect)]
  // Dynamic kubelet configuration, which was removed.
  let disabledFields: [[String]] = [["spec", "configSource"], ["status", "config"]]

  func addOwnedFields(toCreated node: inout JSONValue) { Self.syncPodCIDRs(of: &node) }

  func prepareForCreate(_ node: inout JSONValue, _ context: RequestContext) {
    Self.syncPodCIDRs(of: &node)
  }

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    if subresource.isEmpty { Self.syncPodCIDRs(of: &new) }
  }

  func warnings(for node: JSONValue, old: JSONValue?) -> [String] { ObjectWarnings.node(node) }

  /// Makes `podCIDR` the first of `podCIDRs`. It wins if they differ.
  static func syncPodCIDRs(of node: inout JSONValue) {
    let single = node.at("spec", "podCIDR")?.stringValue ?? ""
    let list = node.at("spec", "podCIDRs")?.arrayValue ?? []
    if single.isEmpty {
      if let first = list.first { node.set(first, at: "spec", "podCIDR") }
    } else if list.first?.stringValue != single {
      node.set([.string(single)], at: "spec", "podCIDRs")
    }
  }
}

final class RuntimeClassStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.createsOnUpdate, .requiresResourceVersion]

  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    (object.at("scheduling", "nodeSelector")?.objectValue ?? [:]).keys.compactMap { key in
      NodeLabels.deprecation(of: key).map { "scheduling.nodeSelector: \($0)" }
    }
  }
}
