import JSONDocument
import KubernetesCore

/// What each node needs, by the pods that are bound to it. Pure.
package struct NodeGraph: Sendable {
  package typealias Kind = PodReference.Kind

  /// Something in a namespace that a pod refers to.
  package struct Target: Sendable, Hashable {
    package var kind: Kind
    package var namespace: String
    package var name: String

    package init(kind: Kind, namespace: String, name: String) {
      self.kind = kind
      self.namespace = namespace
      self.name = name
    }
  }

  private struct Pod: Sendable {
    var node: String
    var targets: Set<Target>
  }

  private var pods: [String: Pod] = [:]
  /// By node, how many of its pods refer to each thing.
  private var counts: [String: [Target: Int]] = [:]

  package init() {}

  /// The number of bound pods.
  package var podCount: Int { pods.count }

  /// Notes a pod as it is now; `nil` for one that is gone.
  package mutating func set(_ key: String, _ pod: JSONValue?) {
    if let old = pods.removeValue(forKey: key) {
      for target in old.targets {
        let count = (counts[old.node]?[target] ?? 1) - 1
        counts[old.node]?[target] = count > 0 ? count : nil
      }
      if counts[old.node]?.isEmpty == true { counts[old.node] = nil }
    }
    guard let pod, let node = pod.at("spec", "nodeName")?.stringValue, !node.isEmpty else {
      return
    }
    let targets = Self.targets(of: pod)
    pods[key] = Pod(node: node, targets: targets)
    for target in targets { counts[node, default: [:]][target, default: 0] += 1 }
  }

  package func needs(node: String, _ target: Target) -> Bool { counts[node]?[target] != nil }

  /// Returns the PersistentVolumeClaims of a node's pods.
  package func claims(of node: String) -> [Target] {
    (counts[node] ?? [:]).keys.filter { $0.kind == .claim }
  }

  /// What a pod's node needs for it. Mirror pods get nothing: their nodes made them up.
  package static func targets(of pod: JSONValue) -> Set<Target> {
    guard !pod.isMirrorPod else { return [] }
    let namespace = pod.meta.namespace
    return Set(
      CoreV1.Pod(pod).references.map { Target(kind: $0.kind, namespace: namespace, name: $0.name) })
  }

  /// The in-tree volume sources that have a `secretRef`.
  private static let driversWithSecretRef = [
    "cephfs", "cinder", "flexVolume", "iscsi", "rbd", "scaleIO", "storageos",
  ]

  /// Returns the claim that a PersistentVolume is bound to or reserved for.
  package static func claim(ofVolume volume: JSONValue) -> Target? {
    guard let namespace = volume.at("spec", "claimRef", "namespace")?.stringValue,
      let name = volume.at("spec", "claimRef", "name")?.stringValue
    else { return nil }
    return Target(kind: .claim, namespace: namespace, name: name)
  }

  /// Returns the Secrets that a kubelet needs to mount a PersistentVolume. The Secrets of a CSI
  /// driver's controller are not among them.
  package static func kubeletSecrets(ofVolume volume: JSONValue) -> Set<Target> {
    let claimNamespace = claim(ofVolume: volume)?.namespace ?? ""
    var secrets: Set<Target> = []
    func add(_ name: JSONValue?, in namespace: JSONValue?, default fallback: String) {
      guard let name = name?.stringValue, !name.isEmpty else { return }
      let given = namespace?.stringValue ?? ""
      secrets.insert(Target(kind: .secret, namespace: given.isEmpty ? fallback : given, name: name))
    }
    for driver in driversWithSecretRef {
      let reference = volume.at("spec", driver, "secretRef")
      let hasDefault = driver != "cinder" && driver != "storageos"
      add(
        reference?["name"], in: reference?["namespace"], default: hasDefault ? claimNamespace : "")
    }
    for field in ["nodePublishSecretRef", "nodeStageSecretRef", "nodeExpandSecretRef"] {
      let reference = volume.at("spec", "csi", field)
      add(reference?["name"], in: reference?["namespace"], default: "")
    }
    let share = volume.at("spec", "azureFile")
    add(share?["secretName"], in: share?["secretNamespace"], default: claimNamespace)
    return secrets
  }
}

extension JSONValue {
  /// Whether a pod has a volume with a token of its service account.
  package var mountsTokens: Bool {
    (at("spec", "volumes")?.arrayValue ?? []).contains { volume in
      (volume.at("projected", "sources")?.arrayValue ?? []).contains {
        $0["serviceAccountToken"] != nil
      }
    }
  }
}
