import MetricFamilies

/// `/metrics`: the agent itself. Names and labels are upstream's. Pure.
struct AgentMetrics {
  private typealias Sample = MetricFamily.Sample

  var report: UsageReport
  /// What its process uses.
  var process: [MetricFamily]
  /// Bound to the node.
  var desiredPods: Int

  var text: String {
    var families: [MetricFamily] = []
    families.add(
      "kubelet_node_name", .gauge, "Node name; the value is always 1.",
      [Sample([("node", report.nodeName)], 1)])
    families.add(
      "kubelet_desired_pods", .gauge, "Pods bound to the node.",
      [Sample([("static", "")], Double(desiredPods))])
    families.add(
      "kubelet_running_pods", .gauge, "Pods with a running container.",
      [Sample([], Double(report.pods.count))])
    families.add(
      "kubelet_running_containers", .gauge, "Containers by state.",
      [Sample([("container_state", "running")], Double(report.snapshot.containers.count))])
    addVolumes(to: &families)
    return MetricFamily.text(families + process)
  }

  /// Of claims alone, as upstream.
  private func addVolumes(to families: inout [MetricFamily]) {
    var claims: [(labels: [(name: String, value: String)], usage: FilesystemUsage)] = []
    for first in report.pods.compactMap(\.first) {
      for volume in report.snapshot.pods[first.podUID]?.disk.volumes ?? [] {
        guard let claim = volume.claim else { continue }
        claims.append(
          ([("namespace", first.podNamespace), ("persistentvolumeclaim", claim)], volume.usage))
      }
    }
    let figures: [(String, KeyPath<FilesystemUsage, UInt64>)] = [
      ("available_bytes", \.availableBytes), ("capacity_bytes", \.capacityBytes),
      ("used_bytes", \.usedBytes), ("inodes", \.inodes), ("inodes_free", \.inodesFree),
      ("inodes_used", \.inodesUsed),
    ]
    for (name, path) in figures {
      families.add(
        "kubelet_volume_stats_\(name)", .gauge, "Usage of the filesystem that backs a PersistentVolumeClaim.",
        claims.map { Sample($0.labels, Double($0.usage[keyPath: path])) })
    }
  }
}
