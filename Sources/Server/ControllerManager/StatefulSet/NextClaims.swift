import JSONDocument

/// Predicts the claims of a StatefulSet by its controller's rules. Pure.
package enum NextClaims {
  /// Returns the missing claims of the first pod that lacks one, in the order of their creation.
  ///
  /// - Parameter find: Returns the claim of this name in the StatefulSet's namespace.
  package static func of(_ statefulSet: JSONValue, find: (String) -> JSONValue?) -> [JSONValue] {
    let pods = StatefulPod(statefulSet: statefulSet)
    guard !pods.claimVolumes(0).isEmpty else { return [] }
    for ordinal in pods.wanted {
      let missing = pods.missingClaims(ordinal) { find($0.name) }
      if !missing.isEmpty { return missing }
    }
    return []
  }
}
