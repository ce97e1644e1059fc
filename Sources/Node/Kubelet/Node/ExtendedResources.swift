import JSONDocument
import KubernetesCore

/// Resources that this agent knows nothing of: somebody has written them to the node's capacity, and
/// pods may ask for them. Pure.
enum ExtendedResources {
  /// Native ones have no domain, or one of Kubernetes' own.
  static func isExtended(_ name: String) -> Bool {
    guard let slash = name.firstIndex(of: "/") else { return false }
    let domain = name[..<slash]
    return domain != "kubernetes.io" && !domain.hasSuffix(".kubernetes.io")
  }

  /// Whether a device plugin may register a name. A quota must be able to prefix it.
  static func isValidName(_ name: String) -> Bool {
    name.contains("/") && !name.contains("kubernetes.io/") && !name.hasPrefix("requests.")
      && NameRules.qualifiedName("requests.\(name)").isEmpty
  }

  /// What a merge patch of `allocatable` needs so that all of the capacity can be given out: null for
  /// what is no more.
  ///
  /// - Parameter status: of the Node, as the API has it.
  /// - Parameter devices: The resources of device plugins, which are left out.
  static func changes(of status: JSONValue?, except devices: DeviceCapacity = DeviceCapacity())
    -> [(name: String, amount: JSONValue)]
  {
    let capacity = status?["capacity"]?.objectValue ?? [:]
    let allocatable = status?["allocatable"]?.objectValue ?? [:]
    var changes: [(name: String, amount: JSONValue)] = []
    for (name, amount) in capacity where isExtended(name) && allocatable[name] != amount {
      changes.append((name, amount))
    }
    for (name, _) in allocatable where isExtended(name) && capacity[name] == nil {
      changes.append((name, .null))
    }
    return changes.filter { devices.counts[$0.name] == nil }
  }
}
