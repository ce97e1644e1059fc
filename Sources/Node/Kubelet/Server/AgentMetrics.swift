import MetricFamilies

/// `/metrics`: the agent itself. Names and labels are upstream's. Pure.
struct AgentMetrics {
  private typealias Sample = MetricFamily.Sample

  var nodeName: String
  var pods: [UsageSnapshot.Pod]
  var volumes: [MeasuredVolume]
  /// The families of the process and of `KubeletMetrics`.
  var process: [MetricFamily]
  /// Bound to the node.
  var desiredPods: Int

  var families: [MetricFamily] {
    var families: [MetricFamily] = []
    families.add(
      "kubelet_node_name", .gauge, "Node name; the value is always 1.",
      [Sample([("node", nodeName)], 1)])
    families.add(
      "kubelet_desired_pods", .gauge, "Pods bound to the node.",
      [Sample([("static", "")], Double(desiredPods))])
    families.add(
      "kubelet_running_pods", .gauge, "Pods with a running container.",
      [Sample([], Double(pods.count { !$0.containers.isEmpty }))])
    families.add(
      "kubelet_running_containers", .gauge, "Containers by state.",
      [
        Sample(
          [("container_state", "running")], Double(pods.reduce(0) { $0 + $1.containers.count }))
      ])
    addVolumes(to: &families)
    return families + [volumeCounts] + process
  }

  private var volumeCounts: MetricFamily {
    var family = MetricFamily(
      "volume_manager_total_volumes", .gauge, "Volumes by plugin and state.")
    for (plugin, volumes) in Dictionary(grouping: volumes, by: \.plugin).sorted(by: {
      $0.key < $1.key
    }) {
      family.add(
        volumes.count(where: \.isMounted),
        ["plugin_name": plugin, "state": "actual_state_of_world"])
      family.add(volumes.count, ["plugin_name": plugin, "state": "desired_state_of_world"])
    }
    return family
  }

  /// Of claims alone, as upstream.
  private func addVolumes(to families: inout [MetricFamily]) {
    var claims: [(labels: [(name: String, value: String)], usage: FilesystemUsage)] = []
    var seen: Set<[String]> = []
    for pod in pods {
      for volume in pod.disk.volumes {
        // Pods can share a claim.
        guard let claim = volume.claim, seen.insert([pod.namespace, claim]).inserted else {
          continue
        }
        claims.append(
          ([("namespace", pod.namespace), ("persistentvolumeclaim", claim)], volume.usage))
      }
    }
    let figures: [(String, KeyPath<FilesystemUsage, UInt64>)] = [
      ("available_bytes", \.availableBytes), ("capacity_bytes", \.capacityBytes),
      ("used_bytes", \.usedBytes), ("inodes", \.inodes), ("inodes_free", \.inodesFree),
      ("inodes_used", \.inodesUsed),
    ]
    for (name, path) in figures {
      families.add(
        "kubelet_volume_stats_\(name)", .gauge,
        "Usage of the filesystem that backs a PersistentVolumeClaim.",
        claims.map { Sample($0.labels, Double($0.usage[keyPath: path])) })
    }
  }
}
