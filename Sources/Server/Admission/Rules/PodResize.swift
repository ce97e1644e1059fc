import APIRegistry
import JSONDocument
import KubernetesCore

/// Whether a node can give a pod other resources while it runs (KEP-1287).
enum PodResize {
  /// What a node has to declare that it can do for the change (KEP-5328), by name. What every
  /// node can do isn't declared.
  static func features(from old: JSONValue, to new: JSONValue) -> [String] {
    var features: [String] = []
    if old.at("spec", "resources") != new.at("spec", "resources") {
      features.append("InPlacePodLevelResourcesVerticalScaling")
    }
    let containers = zip(
      old.at("spec", "initContainers")?.arrayValue ?? [],
      new.at("spec", "initContainers")?.arrayValue ?? [])
    if containers.contains(where: {
      $1["restartPolicy"] != "Always" && $0["resources"] ?? [:] != $1["resources"] ?? [:]
    }) {
      features.append("InPlacePodVerticalScalingInitContainers")
    }
    return features
  }

  static func refusal(of pod: JSONValue, on node: JSONValue) -> (reason: String, message: String)? {
    if let system = node.at("metadata", "labels", "kubernetes.io/os")?.stringValue,
      system != "linux"
    {
      return (
        "UnsupportedPlatform",
        "pod resize is only supported on linux nodes, node \(GoFormat.quoted(node.meta.name)) is "
          + GoFormat.quoted(system)
      )
    }
    let wanted = PodResources.total(of: pod, .requests)
    let available = PodResources.amounts(node.at("status", "allocatable"))
    var missing: [String] = []
    for name in ["cpu", "memory"] {
      let request = wanted[name] ?? .zero
      let allocatable = available[name] ?? .zero
      guard request > allocatable else { continue }
      let amounts =
        name == "cpu"
        ? (request.milliValue, allocatable.milliValue) : (request.value, allocatable.value)
      missing.append("\(name), requested: \(amounts.0), allocatable: \(amounts.1)")
    }
    guard !missing.isEmpty else { return nil }
    return (
      "NodeCapacity",
      "node didn't have enough allocatable resources: \(missing.joined(separator: "; "))"
    )
  }
}
