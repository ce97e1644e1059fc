import ControllerManager
import JSONDocument
import KubernetesCore

extension Conversion {
  static let instanceTypeLabels: Set<String> = [
    "node.kubernetes.io/instance-type", "beta.kubernetes.io/instance-type",
  ]

  /// Removes the fields of k3s and kubeadm from each Node, and reserves it for a host of its name.
  mutating func convertNodes(_ source: SourceConfiguration) {
    let selectors = nodeSelectorText()
    let prefixes =
      ["k3s.io/", "egress.k3s.io/", "etcd.k3s.cattle.io/", "kubeadm.alpha.kubernetes.io/"]
      + (source.embedsFlannel ? ["flannel.alpha.coreos.com/"] : [])
    func isOwn(_ key: String) -> Bool { prefixes.contains(where: key.hasPrefix) }
    let nodes = objects.edit(.nodes, as: CoreV1.Node.self) { node in
      for key in node.metadata.annotations.dictionary.keys where isOwn(key) {
        node.metadata.annotations[key] = nil
      }
      // The kubelet would reject a pod whose node no longer matches its selector.
      for (key, value) in node.metadata.labels.dictionary
      where (isOwn(key) || Self.instanceTypeLabels.contains(key) && value == "k3s")
        && !selectors.contains(where: { $0.contains("\"\(key)\"") })
      {
        node.metadata.labels[key] = nil
      }
      if node.spec.providerID.hasPrefix("k3s://") { node.spec.providerID = "" }
      node.spec.taints.removeAll {
        source.isK3s && $0.key == "node.cloudprovider.kubernetes.io/uninitialized"
      }
      node.status.conditions.removeAll {
        $0.type == "EtcdIsVoter" || source.embedsFlannel && $0.type == "NetworkUnavailable"
      }
      let heartbeat = node.lastHeartbeat
      node.metadata.annotations[CoreV1.Node.importedHeartbeatAnnotation] = heartbeat
    }
    report.add(
      .actions, "nodes", nodes.titles,
      "Stop the old cluster on each host, and run `taffrail init --restore` on one and `taffrail "
        + "join` on the others, each with its options file. Until then a Node keeps its "
        + "pods; delete a Node whose host will not move.")
    let renamed = nodes.filter {
      ($0.meta.label("kubernetes.io/hostname") ?? $0.meta.name) != $0.meta.name
    }
    report.add(
      .actions, "hostname-labels", renamed.titles,
      "The kubelet sets the label kubernetes.io/hostname to the Node's name, which differs here. "
        + "Recreate the volumes and update the workloads that select the old value.")
    report.add(
      .actions, "cloud-provider", nodes.filter { !CoreV1.Node($0).spec.providerID.isEmpty }.titles,
      "These Nodes have a provider ID. If a cloud controller manager runs in the cluster, restore "
        + "with --cloud-provider external.")
  }

  /// Returns the distinct node selectors and node affinities of pods and volumes, as JSON.
  private func nodeSelectorText() -> Set<String> {
    var selectors: Set<JSONValue> = []
    for pod in objects[.pods] {
      let spec = CoreV1.Pod(pod).spec
      selectors.insert(.object(spec.nodeSelector.object))
      selectors.insert(spec.affinity.nodeAffinity.json)
    }
    for volume in objects[.persistentVolumes] {
      selectors.insert(CoreV1.PersistentVolume(volume).spec.nodeAffinity.json)
    }
    return Set(selectors.map(\.text))
  }
}
