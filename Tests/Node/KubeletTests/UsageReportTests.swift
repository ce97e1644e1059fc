import Foundation
import JSONDocument
import KubernetesCore
import MetricFamilies
import Testing

@testable import Kubelet

@Suite struct UsageReportTests {
  func snapshot(_ seconds: Int64, cpu: [String: UInt64]) -> UsageSnapshot {
    let time = Timestamp(milliseconds: 1_767_268_800_000 + seconds * 1_000)
    let byPod = Dictionary(grouping: cpu.sorted { $0.key < $1.key }) { String($0.key.prefix(1)) }
    let pods = byPod.sorted { $0.key < $1.key }.map { name, used in
      let containers = used.map { id, used in
        UsageSnapshot.Container(
          id: id, name: String(id.dropFirst(2)), cgroup: "/pods/poduid-\(name)/\(id)",
          usage: .init(time: time, cpuNanoseconds: used, workingSetBytes: 1_024))
      }
      return UsageSnapshot.Pod(
        uid: "uid-" + name, apiUID: "api-" + name, name: name, namespace: "n",
        cgroup: "/pods/poduid-" + name, usage: .sum(containers.map(\.usage)), containers: containers)
    }
    return UsageSnapshot(
      time: time,
      node: .init(time: time, cpuNanoseconds: UInt64(seconds) * 2_000_000_000, workingSetBytes: 9),
      pods: pods)
  }

  @Test(arguments: [(4, 250_000_000), (0, 1_000_000_000), (61, nil)] as [(Int64, Int64?)])
  func newContainersHaveARateSinceTheirStart(age: Int64, nanoCores: Int64?) throws {
    var now = snapshot(10, cpu: ["a/one": 1_000_000_000])
    now.pods[0].containers[0].startTime = now.time.adding(seconds: -age)
    let summary = UsageReport(nodeName: "w", snapshot: now, base: snapshot(0, cpu: [:])).summary()
    let pod = try #require(summary["pods"]?[0])
    #expect(pod.at("podRef", "uid") == "api-a")
    #expect(pod["containers"]?[0]?.at("cpu", "usageNanoCores")?.intValue == nanoCores)
  }

  @Test func aPodKeepsItsCountersWithoutContainers() {
    var now = snapshot(2, cpu: ["a/one": 3_000_000_000])
    now.pods[0].containers = []
    now.hasScrapeError = true
    let text = UsageReport(nodeName: "w", snapshot: now, base: nil).resourceMetrics
    #expect(text.contains("pod_cpu_usage_seconds_total{namespace=\"n\",pod=\"a\"} 3 "))
    #expect(text.contains("resource_scrape_error 1\n"))
  }

  @Test(arguments: [0, 1]) func aReplacedPodHasNoSeries(replaced: Int) {
    var now = snapshot(9, cpu: ["a/one": 1_000_000_000, "b/one": 2_000_000_000])
    now.pods[1].name = "a"
    now.pods[replaced].startTime = now.time.adding(seconds: -5)
    let lines = UsageReport(nodeName: "w", snapshot: now, base: nil).resourceMetrics
      .split(separator: "\n").filter { $0.contains("cpu_usage") && $0.contains("pod=") }
    #expect(lines.count == 2 && lines.allSatisfy { $0.contains("} \(2 - replaced) ") })
  }

  @Test func cgroupSeries() {
    var now = snapshot(1, cpu: ["a/limited": 0, "a/unlimited": 0])
    var details = CgroupDetails(periods: 9, throttledNanoseconds: 1_500_000_000, oomKills: 2)
    now.pods[0].containers[1].usage?.details = details
    details.cpuQuotaMicroseconds = 5_000
    details.blockIO = ["8:0": .init(writtenBytes: 7), "9:9": .init(writtenBytes: 8)]
    now.pods[0].containers[0].usage?.details = details
    now.machine.devicePaths = ["8:0": "/dev/sda"]
    let groups = now.pods[0].containers.compactMap { container in
      container.usage.map { (labels: [(name: "container", value: container.name)], usage: $0) }
    }
    let text = MetricFamily.text(UsageReport(nodeName: "w", snapshot: now, base: nil).cgroupFamilies(groups))
    for line in [
      #"container_cpu_cfs_throttled_seconds_total{container="limited"} 1.5 "#,
      #"container_spec_cpu_quota{container="limited"} 5000 "#,
      #"container_spec_memory_limit_bytes{container="unlimited"} 0 "#,
      #"container_oom_events_total{container="unlimited"} 2 "#,
      #"container_fs_writes_bytes_total{device="/dev/sda",container="limited"} 7 "#,
      #"container_fs_writes_bytes_total{device="/dev/block/9:9",container="limited"} 8 "#,
    ] {
      #expect(text.contains(line))
    }
    #expect(!text.contains(#"container_cpu_cfs_periods_total{container="unlimited"}"#))
  }

  @Test func rates() throws {
    let base = snapshot(0, cpu: ["a/one": 0, "a/two": 1_000_000_000])
    let now = snapshot(
      10, cpu: ["a/one": 2_500_000_000, "a/two": 1_000_000_000, "b/new": 1_000_000])
    let summary = UsageReport(nodeName: "w", snapshot: now, base: base).summary()
    #expect(summary.at("node", "cpu", "usageNanoCores") == 2_000_000_000)
    let pods = try #require(summary["pods"]?.arrayValue)
    #expect(pods.map { $0.at("podRef", "name")?.stringValue } == ["a", "b"])
    #expect(pods[0].at("cpu", "usageNanoCores") == 250_000_000)
    #expect(pods[0].at("cpu", "windowSeconds") == 10)
    #expect(pods[0].at("memory", "workingSetBytes") == 2_048)
    let one = try #require(pods[0]["containers"]?.arrayValue?.first)
    #expect(one.at("cpu", "usageNanoCores") == 250_000_000)
    // There is nothing to compare it with yet.
    #expect(pods[1].at("cpu", "usageNanoCores") == nil)
    #expect(pods[1].at("cpu", "usageCoreNanoSeconds") == 1_000_000)
  }

  @Test func whatIsComparedWith() {
    var window = UsageWindow()
    #expect(window.add(snapshot(0, cpu: [:])) == nil)
    #expect(window.add(snapshot(1, cpu: [:]))?.time == snapshot(0, cpu: [:]).time)
    #expect(window.add(snapshot(11, cpu: [:]))?.time == snapshot(1, cpu: [:]).time)
    #expect(window.add(snapshot(40, cpu: [:]))?.time == snapshot(11, cpu: [:]).time)
    // Too long ago to say anything.
    #expect(window.add(snapshot(200, cpu: [:])) == nil)
    #expect(window.snapshots.count == 1)
  }

  @Test func prometheusText() {
    let text = UsageReport(
      nodeName: "w", snapshot: snapshot(2, cpu: ["a/one": 500_000_000]), base: nil
    ).resourceMetrics
    #expect(
      text.contains(
        "container_cpu_usage_seconds_total{container=\"one\",namespace=\"n\",pod=\"a\"} 0.5 "
          + "1767268802000\n"))
    #expect(text.contains("node_cpu_usage_seconds_total 4 1767268802000\n"))
    #expect(text.contains("# TYPE node_memory_working_set_bytes gauge\n"))
    #expect(text.contains("pod_memory_working_set_bytes{namespace=\"n\",pod=\"a\"} 1024 "))
  }

  @Test func theMachine() {
    let usage = MachineUsage.usage(
      stat: "cpu  100 10 40 9000 50 5 5 3 0 0\ncpu0 1 1 1\n",
      meminfo: "MemTotal: 1000 kB\nMemFree: 300 kB\nInactive(file): 200 kB\n", ticksPerSecond: 100,
      now: Timestamp(milliseconds: 0))
    #expect(usage.cpuNanoseconds == 1_600_000_000)
    #expect(usage.workingSetBytes == 500 * 1_024)
    let machine = MachineUsage.machine(
      stat: "cpu 1\nbtime 1767268800\n", meminfo: "SwapTotal: 8 kB\nSwapFree: 6 kB\n",
      loadavg: "0.20 0.18 0.12 1/80 11206\n", pidMax: "32768\n", network: [], filesystem: nil,
      imageFilesystem: nil, imageBytes: 0)
    #expect(machine.startTime?.rfc3339() == "2026-01-01T12:00:00Z")
    #expect(machine.processes == 80 && machine.maximumProcesses == 32_768)
    #expect(machine.swapUsedBytes == 2_048)
  }

  /// The members that upstream's kubelet has, as far as they are known here.
  @Test func theSummaryIsAsWideAsUpstreams() throws {
    let disk = FilesystemUsage(
      availableBytes: 6, capacityBytes: 10, inodesFree: 2, inodes: 4, usedBytes: 4, inodesUsed: 2)
    var now = snapshot(10, cpu: ["a/one": 1_000_000])
    now.pods[0].containers[0].written = FolderUsage(bytes: 1, inodes: 1)
    now.machine.filesystem = disk
    now.machine.imageFilesystem = disk
    now.pods[0].startTime = now.time
    now.pods[0].network = [NetworkUsage(name: "eth0")]
    now.pods[0].disk = .init(
      volumes: [
        .init(name: "data", claim: "c", usage: disk),
        .init(name: "cache", usage: disk.taken(by: FolderUsage(bytes: 3, inodes: 1))),
      ], logs: ["one": FolderUsage(bytes: 2, inodes: 1)])
    let report = UsageReport(nodeName: "w", snapshot: now, base: nil)
    let pod = try #require(report.summary()["pods"]?[0])
    #expect(
      Set((pod.objectValue ?? [:]).keys) == [
        "podRef", "startTime", "containers", "cpu", "memory", "network", "volume",
        "ephemeral-storage",
      ])
    #expect(pod.at("ephemeral-storage", "usedBytes") == 6, "the claim's files are not the pod's")
    #expect(pod["volume"]?[0]?["pvcRef"] == ["name": "c", "namespace": "n"])
    #expect(pod["containers"]?[0]?.at("logs", "usedBytes") == 2)
    #expect(pod["containers"]?[0]?.at("rootfs", "capacityBytes") == 10)
    let node = try #require(report.summary()["node"])
    #expect(node.at("runtime", "imageFs", "capacityBytes") == 10 && node["rlimit"] != nil)
    let short = try #require(report.summary(isShort: true)["pods"]?[0])
    #expect(Set((short.objectValue ?? [:]).keys).isDisjoint(with: ["network", "volume"]))
    let volumes = [true, false].map {
      MeasuredVolume(name: "v", plugin: "p", path: "", claim: nil, accounting: .none, isMounted: $0)
    }
    // Two pods share the claim.
    let metrics = AgentMetrics(
      nodeName: "w", pods: now.pods + now.pods, volumes: volumes, process: [], desiredPods: 1)
    let text = MetricFamily.text(metrics.families)
    #expect(
      text.split(separator: "\n").filter { $0.hasPrefix("kubelet_volume_stats_used_bytes") }
        == [#"kubelet_volume_stats_used_bytes{namespace="n",persistentvolumeclaim="c"} 4"#])
    #expect(text.contains(#"total_volumes{plugin_name="p",state="actual_state_of_world"} 1"#))
    #expect(text.contains(#"total_volumes{plugin_name="p",state="desired_state_of_world"} 2"#))
    #expect(!text.contains("cache"))
  }

  @Test func containersAreInTheirPods() {
    var now = snapshot(1, cpu: ["a/one": 1_000_000_000])
    now.pods[0].containers[0].image = "busybox:1"
    now.pods[0].network = [NetworkUsage(name: "eth0", received: .init(bytes: 7))]
    let facts = MachineFacts(
      cpuCount: 2, memoryBytes: 8, storageBytes: 0, kernelVersion: "", operatingSystem: "",
      machineID: "m", bootID: "b")
    let text = UsageReport(nodeName: "w", snapshot: now, base: nil)
      .containerMetrics(facts)
    let (pod, time) = ("namespace=\"n\",pod=\"a\"}", "1767268801000\n")
    for line in [
      "container_cpu_usage_seconds_total{cpu=\"total\",container=\"one\",id=\"/pods/poduid-a/a/one\","
        + "image=\"busybox:1\",name=\"a/one\",\(pod) 1 \(time)",
      "container_cpu_usage_seconds_total{cpu=\"total\",container=\"\",id=\"/pods/poduid-a\",image=\"\","
        + "name=\"\",\(pod) 1 \(time)",
      "container_network_receive_bytes_total{interface=\"eth0\",container=\"\",id=\"/pods/poduid-a\","
        + "image=\"\",name=\"\",\(pod) 7 \(time)",
      "machine_cpu_cores{boot_id=\"b\",machine_id=\"m\",system_uuid=\"m\"} 2\n",
    ] {
      #expect(text.contains(line))
    }
  }

  @Test func networksOfPods() throws {
    let interfaces = NetworkUsage.interfaces(
      """
      Inter-|   Receive                                                |  Transmit
       face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop
          lo:     100       1    0    0    0     0          0         0      100       1    0    0
      veth01:    1000      10    1    2    0     0          0         0     2000      20    3    4 0
      """)
    #expect(interfaces.map(\.name) == ["veth01"])
    let pod = try #require(interfaces.first).otherEnd(name: "eth0")
    #expect(pod.received == .init(bytes: 2_000, packets: 20, errors: 3, dropped: 4))
    let routes = NetworkUsage.hostRoutes(
      """
      Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
      eth0\t00000000\t01001DAC\t0003\t0\t0\t0\t00000000\t0\t0\t0
      veth01\t0201F40A\t00000000\t0005\t0\t0\t0\tFFFFFFFF\t0\t0\t0
      """)
    #expect(routes == ["10.244.1.2": "veth01"])
  }

  @Test func filesOnDisk() throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    let files = FileManager.default
    try files.createDirectory(atPath: folder + "/a/b", withIntermediateDirectories: true)
    try Data(repeating: 1, count: 100_000).write(to: URL(fileURLWithPath: folder + "/a/b/c"))
    try files.createSymbolicLink(atPath: folder + "/link", withDestinationPath: "/usr")
    let usage = FolderUsage.measure(folder)
    #expect(usage.inodes == 5 && usage.bytes >= 100_000 && usage.bytes < 1_000_000)
    for name in ["/a/second", "/third"] { #expect(link(folder + "/a/b/c", folder + name) == 0) }
    #expect(FolderUsage.measure(folder) == usage, "hard links count once")
    let latin1 = (Array((folder + "/caf").utf8) + [0xE9, 0]).map(CChar.init(truncatingIfNeeded:))
    #expect(mkdir(latin1, 0o700) == 0)
    defer { rmdir(latin1) }
    #expect(FolderUsage.measure(folder).inodes == 6, "a name need not be UTF-8")
    #expect(FolderUsage.measure(folder + "/none") == FolderUsage())
  }
}
