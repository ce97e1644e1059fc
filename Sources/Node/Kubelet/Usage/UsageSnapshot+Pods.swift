import ContainerRuntime
import KubernetesCore

extension UsageSnapshot.Pod {
  /// Describes a pod without its usage.
  init(_ measured: MeasuredPod, disk: DiskSurvey.Pod) {
    let (metadata, cgroup) = (measured.pod.metadata, measured.cgroup.directory)
    // Two instances of a container would produce duplicate series.
    let newest = Dictionary(measured.containers.map { ($0.name, $0) }) {
      $0.createdAt < $1.createdAt ? $1 : $0
    }
    let containers = newest.values.sorted { $0.name < $1.name }.map { container in
      UsageSnapshot.Container(
        id: container.id, name: container.name,
        cgroup: "\(cgroup)/\(measured.cgroup.driver.directoryName(ofContainer: container.id))",
        startTime: container.startedAt ?? container.createdAt,
        image: container.wantedImage.isEmpty ? container.image : container.wantedImage)
    }
    self.init(
      uid: metadata.uid, apiUID: measured.apiUID, name: metadata.name,
      namespace: metadata.namespace, cgroup: cgroup,
      startTime: measured.pod.status.startTime ?? containers.compactMap(\.startTime).min(),
      address: measured.pod.usesHostNetwork ? "" : measured.pod.status.podIP,
      containers: containers, disk: disk)
  }

  /// Adds the writable layers, and the usage of containers without a host cgroup.
  ///
  /// - Parameter statistics: by container ID.
  mutating func add(_ statistics: [String: ContainerStats]) {
    for (index, container) in containers.enumerated() {
      guard let stats = statistics[container.id] else { continue }
      if container.usage == nil, stats.hasCpu, stats.hasMemory {
        containers[index].usage = UsageSnapshot.Usage(stats)
      }
      if stats.hasWritableLayer {
        let layer = stats.writableLayer
        containers[index].written = FolderUsage(
          bytes: layer.usedBytes.value, inodes: layer.inodesUsed.value)
      }
    }
    if usage == nil { usage = .sum(containers.map(\.usage)) }
  }
}
