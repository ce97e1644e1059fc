import JSONDocument

/// What a pod needs that not every node can do (KEP-5328). Nodes name what they can in
/// `status.declaredFeatures`.
enum FeatureFilter {
  static let obstacle = Obstacle("node(s) didn't match Pod's required features")

  /// - Returns: the names of the features.
  static func needed(by spec: JSONValue) -> Set<String> {
    let restartsAll = ["containers", "initContainers"].contains { list in
      (spec[list]?.arrayValue ?? []).contains { container in
        container["restartPolicyRules"]?.arrayValue?
          .contains { $0["action"] == "RestartAllContainers" } ?? false
      }
    }
    return restartsAll ? ["RestartAllContainersOnContainerExits"] : []
  }
}
