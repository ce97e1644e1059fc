import ChildProcesses
import ContainerRuntime
import Foundation
import KubernetesCore
import Logging

/// Measures the resource usage of the node, its pods and their containers on demand.
actor UsageSampler {
  private struct ImageStore: Sendable {
    var path: String
    var bytes: UInt64
  }

  /// The longest that a page waits for the runtime.
  private static let patience: Duration = .milliseconds(500)

  private let configuration: KubeletConfiguration
  private let pods: @Sendable () async -> [MeasuredPod]
  private let cgroups: CgroupUsageReader = CgroupUsageReader()
  private let disk: DiskSurvey
  private let statistics: RuntimeQuery<[String: ContainerStats]>
  private let images: RuntimeQuery<ImageStore>
  private var window = UsageWindow()

  /// - Parameter pods: the pods of this node that have not terminated.
  init(
    runtime: any RuntimeService, configuration: KubeletConfiguration, logger: Logger,
    pods: @escaping @Sendable () async -> [MeasuredPod]
  ) {
    self.configuration = configuration
    self.pods = pods
    disk = DiskSurvey(configuration: configuration)
    statistics = RuntimeQuery("ListContainerStats", patience: Self.patience, logger: logger) {
      Dictionary(try await runtime.listContainerStats().map { ($0.attributes.id, $0) }) {
        first, _ in first
      }
    }
    images = RuntimeQuery("ImageFsInfo or ListImages", patience: Self.patience, logger: logger) {
      ImageStore(
        path: try await runtime.imageFolder() ?? "",
        bytes: try await runtime.listImages().reduce(0) { $0 &+ $1.size })
    }
  }

  /// Returns the pods with their disk usage. Reads no cgroup and does not call the runtime.
  func inventory() async -> (pods: [UsageSnapshot.Pod], volumes: [MeasuredVolume]) {
    let measured = await pods()
    return (Self.describe(measured, await disk.usage(of: measured)), measured.flatMap(\.volumes))
  }

  /// - Parameters:
  ///   - withRates: waits for a second if there is no earlier snapshot to compute rates against.
  ///   - isShort: only CPU and memory are needed, so the runtime is called only for containers
  ///     without a host cgroup.
  /// - Throws: `CancellationError`.
  func report(withRates: Bool, isShort: Bool = false) async throws -> UsageReport {
    var snapshot = await measure(isShort: isShort)
    var base = window.add(snapshot)
    if withRates, base == nil {
      try await Task.sleep(for: .seconds(1))
      snapshot = await measure(isShort: isShort)
      base = window.add(snapshot)
    }
    return UsageReport(nodeName: configuration.nodeName, snapshot: snapshot, base: base)
  }

  private func measure(isShort: Bool) async -> UsageSnapshot {
    let measured = await pods()
    let disk = isShort ? [:] : await disk.usage(of: measured)
    var snapshot = await OwnThread.value { [cgroups, configuration] in
      Self.readHost(Self.describe(measured, disk).map(cgroups.measure), configuration)
    }
    let needsRuntime =
      !isShort || snapshot.pods.contains { $0.containers.contains { $0.usage == nil } }
    async let imageStore = isShort ? nil : images.latest().value
    let stats = needsRuntime ? await statistics.latest() : nil
    snapshot.hasScrapeError = stats?.isCurrent == false
    for index in snapshot.pods.indices { snapshot.pods[index].add(stats?.value ?? [:]) }
    snapshot.pods.removeAll { $0.usage == nil && $0.containers.isEmpty }
    if let store = await imageStore {
      snapshot.machine.imageBytes = store.bytes
      snapshot.machine.imageFilesystem = await OwnThread.value { FilesystemUsage.read(store.path) }
    }
    return snapshot
  }

  private static func describe(_ pods: [MeasuredPod], _ disk: [String: DiskSurvey.Pod])
    -> [UsageSnapshot.Pod]
  {
    pods.map { UsageSnapshot.Pod($0, disk: disk[$0.pod.metadata.uid] ?? .init()) }
      .sorted { ($0.namespace, $0.name, $0.uid) < ($1.namespace, $1.name, $1.uid) }
  }

  /// Adds the node's usage and the pods' network counters from `/proc`. Blocks.
  private static func readHost(_ pods: [UsageSnapshot.Pod], _ configuration: KubeletConfiguration)
    -> UsageSnapshot
  {
    let interfaces = NetworkUsage.read()
    let byName = Dictionary(interfaces.map { ($0.name, $0) }) { first, _ in first }
    let routes = NetworkUsage.hostRoutes(KernelFile.text("/proc/net/route"))
    var pods = pods
    for (index, pod) in pods.enumerated() where !pod.address.isEmpty {
      if configuration.ownsPodNetwork, let nodeEnd = routes[pod.address].flatMap({ byName[$0] }) {
        pods[index].network = [nodeEnd.otherEnd(name: "eth0")]
      } else if let process = CgroupUsageReader().process(of: pod) {
        // With IPv6 or another plugin, no IPv4 route identifies the pod's link.
        pods[index].network = NetworkUsage.read(process: process)
      }
    }
    let now = Timestamp.now
    let (stat, meminfo) = (KernelFile.text("/proc/stat"), KernelFile.text("/proc/meminfo"))
    var machine = MachineUsage.machine(
      stat: stat, meminfo: meminfo, loadavg: KernelFile.text("/proc/loadavg"),
      pidMax: KernelFile.text("/proc/sys/kernel/pid_max"), network: interfaces,
      filesystem: .read(configuration.rootDirectory), imageFilesystem: nil, imageBytes: 0)
    machine.devicePaths = CgroupUsageParser.devicePaths(
      partitions: KernelFile.text("/proc/partitions"))
    return UsageSnapshot(
      time: now,
      node: MachineUsage.usage(
        stat: stat, meminfo: meminfo, vmstat: KernelFile.text("/proc/vmstat"),
        ticksPerSecond: UInt64(max(1, sysconf(Int32(_SC_CLK_TCK)))), now: now),
      pods: pods, machine: machine)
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
