import JSONDocument

/// Resources that this agent knows nothing of: somebody has written them to the node's capacity, and
/// pods may ask for them. Pure.
enum ExtendedResources {
  /// Native ones have no domain, or one of Kubernetes' own.
  private static func isExtended(_ name: String) -> Bool {
    guard let slash = name.firstIndex(of: "/") else { return false }
    let domain = name[..<slash]
    return domain != "kubernetes.io" && !domain.hasSuffix(".kubernetes.io")
  }

  /// What a merge patch of `allocatable` needs so that all of the capacity can be given out: null for
  /// what is no more.
  ///
  /// - Parameter status: of the Node, as the API has it.
  static func changes(of status: JSONValue?) -> [(name: String, amount: JSONValue)] {
    let capacity = status?["capacity"]?.objectValue ?? [:]
    let allocatable = status?["allocatable"]?.objectValue ?? [:]
    var changes: [(name: String, amount: JSONValue)] = []
    for (name, amount) in capacity where isExtended(name) && allocatable[name] != amount {
      changes.append((name, amount))
    }
    for (name, _) in allocatable where isExtended(name) && capacity[name] == nil {
      changes.append((name, .null))
    }
    return changes
  }
}
