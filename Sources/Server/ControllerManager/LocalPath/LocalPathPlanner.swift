import JSONDocument
import KubernetesClient
import KubernetesCore

/// Volumes that are folders on the node of their first pod. Pure.
enum LocalPathPlanner {
  enum ClaimStep: Equatable {
    case create(JSONValue)
    /// The node that was chosen is gone: the scheduler chooses again.
    case forgetNode(String)
    case refuse(String)
  }

  /// The class that claims have which name none.
  static let storageClass: JSONValue = [
    "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass",
    "metadata": [
      "name": .string(LocalPath.className),
      "annotations": ["storageclass.kubernetes.io/is-default-class": "true"],
    ],
    "provisioner": .string(LocalPath.provisioner), "reclaimPolicy": "Delete",
    "volumeBindingMode": "WaitForFirstConsumer", "allowVolumeExpansion": true,
  ]

  /// Whether the claim waits for a volume of ours.
  static func isAsked(by claim: JSONValue) -> Bool {
    let facts = ClaimFacts(claim)
    return facts.volumeName.isEmpty && !claim.meta.isBeingDeleted
      && [LocalPath.provisioner, RancherLocalPath.provisioner]
        .contains(claim.meta.annotation(VolumeAnnotation.provisioner))
  }

  /// - Parameters:
  ///   - storageClass: the claim's.
  ///   - node: the one that the claim's annotation names, if it is there.
  static func step(for claim: JSONValue, storageClass: JSONValue, node: JSONValue?) -> ClaimStep? {
    let facts = ClaimFacts(claim)
    guard let name = facts.selectedNode else {
      return .refuse(
        "a local-path volume needs a selected node; on StorageClass "
          + "\"\(facts.className)\", set volumeBindingMode to WaitForFirstConsumer")
    }
    guard let node else { return .forgetNode(name) }
    guard facts.mode == "Filesystem" else {
      return .refuse("local-path volumes do not support block mode; use volumeMode Filesystem")
    }
    guard facts.accessModes.isSubset(of: ["ReadWriteOnce", "ReadWriteOncePod"]) else {
      return .refuse(
        "a local-path volume exists on one node; use access mode ReadWriteOnce or ReadWriteOncePod")
    }
    for source in ["dataSource", "dataSourceRef"] where claim.at("spec", source) != nil {
      return .refuse("local-path volumes start empty; remove \(source)")
    }
    let isHollow = node.meta.label(LocalPath.hollowLabel) == "true"
    guard
      let directory = node.meta.annotation(LocalPath.directoryAnnotation)
        ?? (isHollow ? "/hollow/\(name)" : nil)
    else { return .refuse("the kubelet on node \"\(name)\" does not provision local-path volumes") }
    return .create(volume(for: claim, storageClass, node: node, directory: directory))
  }

  static func volumeName(for claim: JSONValue) -> String { "pvc-\(claim.meta.uid)" }

  private static func volume(
    for claim: JSONValue, _ storageClass: JSONValue, node: JSONValue, directory: String
  ) -> JSONValue {
    let name = volumeName(for: claim)
    let hostname = node.meta.label("kubernetes.io/hostname") ?? node.meta.name
    return [
      "apiVersion": "v1", "kind": "PersistentVolume",
      "metadata": [
        "name": .string(name), "finalizers": [.string(LocalPath.finalizer)],
        "annotations": [
          VolumeAnnotation.provisionedBy: .string(LocalPath.provisioner),
          LocalPath.tracksCreationAnnotation: "true",
        ],
      ],
      "spec": [
        "capacity": ["storage": claim.at("spec", "resources", "requests", "storage") ?? "0"],
        "accessModes": claim.at("spec", "accessModes") ?? ["ReadWriteOnce"],
        "persistentVolumeReclaimPolicy": storageClass["reclaimPolicy"] ?? "Delete",
        "storageClassName": .string(storageClass.meta.name), "volumeMode": "Filesystem",
        "claimRef": [
          "kind": "PersistentVolumeClaim", "apiVersion": "v1",
          "namespace": .string(claim.meta.namespace), "name": .string(claim.meta.name),
          "uid": .string(claim.meta.uid), "resourceVersion": .string(claim.meta.resourceVersion),
        ],
        "local": ["path": .string("\(directory)/\(name)")],
        "nodeAffinity": [
          "required": [
            "nodeSelectorTerms": [
              [
                "matchExpressions": [
                  [
                    "key": "kubernetes.io/hostname", "operator": "In",
                    "values": [.string(hostname)],
                  ]
                ]
              ]
            ]
          ]
        ],
      ],
    ]
  }

  // MARK: Removal

  enum VolumeStep: Equatable {
    /// The volume goes, and its folder with it, on this node.
    case remove(node: String?)
    /// The volume goes; what is in its folder stays.
    case letGo
  }

  static func step(for volume: JSONValue, nodes: [JSONValue]) -> VolumeStep? {
    let facts = VolumeFacts(volume)
    guard facts.provisioner == LocalPath.provisioner,
      volume.meta.finalizers.contains(LocalPath.finalizer)
    else { return nil }
    let isFree = facts.phase != "Bound"
    guard facts.reclaimPolicy == "Delete" else {
      return volume.meta.isBeingDeleted && isFree ? .letGo : nil
    }
    guard facts.phase == "Released" || (volume.meta.isBeingDeleted && isFree) else { return nil }
    let node = nodes.first { node in
      node.meta.label(LocalPath.hollowLabel) != "true"
        && facts.isReachable(node: node.meta.name, labels: node.meta.labelObject ?? [:])
    }
    return .remove(node: node?.meta.name)
  }
}
