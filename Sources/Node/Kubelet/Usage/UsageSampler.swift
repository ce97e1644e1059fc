import ChildProcesses
import ContainerRuntime
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore

/// Measures what the node and its containers use, when somebody asks.
actor UsageSampler {
  private let runtime: any RuntimeService
  private let configuration: KubeletConfiguration
  private let pods: @Sendable () -> [JSONValue]
  private let disk: DiskSurvey
  private var window = UsageWindow()

  /// - Parameter pods: of this node.
  init(
    runtime: any RuntimeService, configuration: KubeletConfiguration, claims: ClaimedVolumes,
    pods: @escaping @Sendable () -> [JSONValue]
  ) {
    self.runtime = runtime
    self.configuration = configuration
    self.pods = pods
    disk = DiskSurvey(configuration: configuration, claims: claims, pods: pods)
  }

  /// The first one who asks waits for a second, so that there are rates.
  func report(withRates: Bool) async throws -> UsageReport {
    var snapshot = try await measure()
    var base = window.add(snapshot)
    if withRates, base == nil {
      try await Task.sleep(for: .seconds(1))
      snapshot = try await measure()
      base = window.add(snapshot)
    }
    return UsageReport(nodeName: configuration.nodeName, snapshot: snapshot, base: base)
  }

  private func measure() async throws -> UsageSnapshot {
    let known = Dictionary(
      try await runtime.listContainers(podUID: nil).map { ($0.id, $0) },
      uniquingKeysWith: { first, _ in first })
    let stats = try await runtime.listContainerStats()
    let containers = stats.compactMap { stats -> UsageSnapshot.Container? in
      let (labels, id) = (stats.attributes.labels, stats.attributes.id)
      // Without figures it is not running.
      guard let uid = labels[RuntimeLabel.podUID], stats.hasCpu, stats.hasMemory else {
        return nil
      }
      return UsageSnapshot.Container(
        id: id, name: stats.attributes.metadata.name, podUID: uid,
        podName: labels[RuntimeLabel.podName] ?? "",
        podNamespace: labels[RuntimeLabel.podNamespace] ?? "",
        startTime: known[id].map { Timestamp(nanoseconds: $0.createdAt) },
        usage: UsageSnapshot.Usage(stats),
        image: known[id]?.annotations[RuntimeLabel.wantedImage] ?? "",
        written: stats.hasWritableLayer
          ? FolderUsage(
            bytes: stats.writableLayer.usedBytes.value,
            inodes: stats.writableLayer.inodesUsed.value) : nil)
    }
    let now = Timestamp.now
    let interfaces = NetworkUsage.read()
    let (disk, images) = (await disk.usage(), try? await runtime.imageFolder())
    let imageBytes = (try? await runtime.listImages())?.reduce(0) { $0 &+ $1.size } ?? 0
    return UsageSnapshot(
      time: now,
      node: MachineUsage.usage(
        stat: KernelFile.text("/proc/stat"), meminfo: KernelFile.text("/proc/meminfo"),
        vmstat: KernelFile.text("/proc/vmstat"),
        ticksPerSecond: UInt64(max(1, sysconf(Int32(_SC_CLK_TCK)))), now: now),
      containers: containers, pods: facts(interfaces, disk),
      machine: MachineUsage.machine(
        stat: KernelFile.text("/proc/stat"), meminfo: KernelFile.text("/proc/meminfo"),
        loadavg: KernelFile.text("/proc/loadavg"), pidMax: KernelFile.text("/proc/sys/kernel/pid_max"),
        network: interfaces, filesystem: .read(configuration.rootDirectory),
        imageFilesystem: .read(images.flatMap(\.self) ?? ""), imageBytes: imageBytes))
  }

  /// What is known of pods beside their containers.
  private func facts(_ interfaces: [NetworkUsage], _ disk: [String: DiskSurvey.Pod])
    -> [String: UsageSnapshot.Pod]
  {
    let routes = NetworkUsage.hostRoutes(KernelFile.text("/proc/net/route"))
    var result: [String: UsageSnapshot.Pod] = [:]
    for pod in pods().map(CoreV1.Pod.init(_:)) {
      let device = pod.usesHostNetwork ? nil : routes[pod.status.podIP]
      let nodeEnd = interfaces.first { $0.name == device }
      result[pod.metadata.uid] = UsageSnapshot.Pod(
        startTime: pod.json.at("status", "startTime")?.stringValue
          .flatMap { Timestamp(parsing: $0) },
        network: nodeEnd.map { [$0.otherEnd(name: "eth0")] } ?? [], disk: disk[pod.metadata.uid] ?? .init())
    }
    return result
  }
}

extension UsageSnapshot.Usage {
  init(_ stats: ContainerStats) {
    let memory = stats.memory
    self.init(
      time: Timestamp(nanoseconds: stats.cpu.timestamp),
      cpuNanoseconds: stats.cpu.usageCoreNanoSeconds.value,
      workingSetBytes: memory.workingSetBytes.value,
      memory: UsageSnapshot.Memory(
        // The runtime says 0 where there is no limit.
        availableBytes: memory.availableBytes.value > 0 ? memory.availableBytes.value : nil,
        usageBytes: memory.hasUsageBytes ? memory.usageBytes.value : nil,
        rssBytes: memory.hasRssBytes ? memory.rssBytes.value : nil,
        pageFaults: memory.hasPageFaults ? memory.pageFaults.value : nil,
        majorPageFaults: memory.hasMajorPageFaults ? memory.majorPageFaults.value : nil))
  }
}

/// Reads what the whole machine uses from Linux' /proc. Pure.
enum MachineUsage {
  static func usage(
    stat: String, meminfo: String, vmstat: String = "", ticksPerSecond: UInt64, now: Timestamp
  ) -> UsageSnapshot.Usage {
    // cpu user nice system idle iowait irq softirq steal, as proc_stat(5) has them.
    let fields = numbers("cpu", in: stat)
    let busy = fields.enumerated().filter { [0, 1, 2, 5, 6].contains($0.offset) }
      .reduce(0) { $0 + $1.element }
    let (total, free) = (bytes("MemTotal", in: meminfo), bytes("MemFree", in: meminfo))
    let unused = free + bytes("Inactive(file)", in: meminfo)
    return UsageSnapshot.Usage(
      time: now, cpuNanoseconds: busy * (1_000_000_000 / ticksPerSecond),
      workingSetBytes: total > unused ? total - unused : 0,
      memory: UsageSnapshot.Memory(
        availableBytes: min(unused, total), usageBytes: total > free ? total - free : 0,
        rssBytes: bytes("AnonPages", in: meminfo), pageFaults: numbers("pgfault", in: vmstat).first,
        majorPageFaults: numbers("pgmajfault", in: vmstat).first))
  }

  static func machine(
    stat: String, meminfo: String, loadavg: String, pidMax: String, network: [NetworkUsage],
    filesystem: FilesystemUsage?, imageFilesystem: FilesystemUsage?, imageBytes: UInt64
  ) -> UsageSnapshot.Machine {
    let (swap, free) = (bytes("SwapTotal", in: meminfo), bytes("SwapFree", in: meminfo))
    // 0.20 0.18 0.12 1/80 11206: the fourth is how many of how many run.
    let processes = loadavg.split(separator: " ").dropFirst(3).first?.split(separator: "/").last
    return UsageSnapshot.Machine(
      startTime: numbers("btime", in: stat).first.map {
        Timestamp(milliseconds: Int64(clamping: $0) &* 1_000)
      },
      network: network, filesystem: filesystem, imageFilesystem: imageFilesystem,
      imageBytes: imageBytes, processes: processes.flatMap { Int64($0) } ?? 0,
      maximumProcesses: Int64(pidMax.filter { !$0.isWhitespace }) ?? 0, swapFreeBytes: free,
      swapUsedBytes: swap > free ? swap - free : 0)
  }

  private static func bytes(_ name: String, in meminfo: String) -> UInt64 {
    (numbers(name + ":", in: meminfo).first ?? 0) * 1024
  }

  /// What follows a word at the beginning of a line.
  private static func numbers(_ name: String, in text: String) -> [UInt64] {
    text.split(separator: "\n").first { $0.hasPrefix(name + " ") || $0.hasPrefix(name + "\t") }?
      .split(whereSeparator: \.isWhitespace).dropFirst().map { UInt64($0) ?? 0 } ?? []
  }
}
