import ContainerRuntime
import Foundation
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct CgroupUsageTests {
  /// The same usage in both formats, by controller and file name.
  private static let version1: [String: String] = [
    "cpuacct/cpuacct.usage": "5000\n",
    "cpu/cpu.stat": "nr_periods 9\nnr_throttled 4\nthrottled_time 3000\n",
    "cpu/cpu.shares": "2\n", "cpu/cpu.cfs_period_us": "100000\n", "cpu/cpu.cfs_quota_us": "20000\n",
    "memory/memory.usage_in_bytes": "900\n", "memory/memory.limit_in_bytes": "1000\n",
    "memory/memory.stat":
      "rss 1\ntotal_cache 300\ntotal_rss 500\ntotal_swap 8\ntotal_inactive_file 200\n",
    "memory/memory.oom_control": "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n",
    "memory/memory.memsw.limit_in_bytes": "9223372036854771712\n",
    "blkio/blkio.throttle.io_serviced_recursive": "8:0 Read 1\n8:0 Write 2\n8:0 Sync 3\nTotal 3\n",
    "blkio/blkio.throttle.io_service_bytes_recursive": "8:0 Read 10\n8:0 Write 20\nTotal 30\n",
  ]
  private static let version2: [String: String] = [
    "/cpu.stat": "usage_usec 5\nnr_periods 9\nnr_throttled 4\nthrottled_usec 3\n",
    "/cpu.weight": "1\n", "/cpu.max": "20000 100000\n", "/memory.current": "900\n",
    "/memory.max": "1000\n", "/memory.stat": "anon 500\nfile 300\ninactive_file 200\n",
    "/memory.events": "oom 5\noom_kill 2\n", "/memory.swap.current": "8\n",
    "/memory.swap.max": "max\n", "/io.stat": "7:0 \n8:0 rbytes=10 wbytes=20 rios=1 wios=2 dios=0\n",
  ]

  private func parse(_ isUnified: Bool, _ changes: [String: String] = [:]) -> UsageSnapshot.Usage? {
    let files = (isUnified ? Self.version2 : Self.version1).merging(changes) { $1 }
    return CgroupUsageParser { files["\($0)/\($1)"] ?? "" }
      .usage(isUnified: isUnified, at: Timestamp(microseconds: 0))
  }

  @Test(arguments: [false, true]) func parsesBothVersions(isUnified: Bool) throws {
    let usage = try #require(parse(isUnified))
    #expect(usage.cpuNanoseconds == 5_000 && usage.workingSetBytes == 700)
    #expect(usage.memory == .init(availableBytes: 300, usageBytes: 900, rssBytes: 500))
    let expected = CgroupDetails(
      periods: 9, throttledPeriods: 4, throttledNanoseconds: 3_000, oomKills: 2, cacheBytes: 300,
      swapBytes: 8, cpuShares: 2, cpuPeriodMicroseconds: 100_000, cpuQuotaMicroseconds: 20_000,
      memoryLimitBytes: 1_000,
      blockIO: ["8:0": .init(reads: 1, writes: 2, readBytes: 10, writtenBytes: 20)])
    #expect(usage.details == expected)
  }

  @Test(arguments: [false, true]) func unlimitedAndRemovedCgroups(isUnified: Bool) throws {
    let unlimited = [
      "/cpu.max": "max 100000\n", "/memory.max": "max\n", "cpu/cpu.cfs_quota_us": "-1\n",
      "memory/memory.limit_in_bytes": "9223372036854771712\n",
    ]
    let usage = try #require(parse(isUnified, unlimited))
    #expect(usage.details?.cpuQuotaMicroseconds == nil && usage.memory.availableBytes == nil)
    #expect(parse(isUnified, ["/memory.current": "", "memory/memory.usage_in_bytes": ""]) == nil)
  }

  @Test func namesDevices() {
    let text = "major minor  #blocks  name\n\n 254        0  268435456 vda\n"
    #expect(CgroupUsageParser.devicePaths(partitions: text) == ["254:0": "/dev/vda"])
  }

  @Test(
    arguments: [false, true],
    ["abc", "cri-containerd-abc.scope", "crio-abc.scope", "docker-abc.scope"])
  func findsContainersAndFallsBackToTheRuntime(isUnified: Bool, name: String) throws {
    let root = TestFolder.folder()
    defer { TestFolder.remove(root) }
    for (key, text) in isUnified ? Self.version2 : Self.version1 {
      for cgroup in ["/pod/", "/pod/crio-conmon-abc.scope/", "/pod/\(name)/"] {
        let url = URL(fileURLWithPath: "\(root)/\(key.replacing("/", with: cgroup))")
        try FileManager.default.createDirectory(
          at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(text.utf8).write(to: url)
      }
    }
    var pod = CgroupUsageReader(mountPoint: root, isUnified: isUnified).measure(
      UsageSnapshot.Pod(
        uid: "u", apiUID: "u", name: "p", namespace: "n", cgroup: "/pod",
        containers: ["abc", "vm"].map { .init(id: $0, name: $0, cgroup: "/pod/\($0)") }))
    var stats = ContainerStats()
    stats.cpu.usageCoreNanoSeconds.value = 77
    stats.memory.workingSetBytes.value = 1
    stats.writableLayer.usedBytes.value = 3
    pod.add(["abc": stats, "vm": stats])
    #expect(pod.containers[0].cgroup == "/pod/\(name)")
    #expect(pod.containers.map(\.usage?.cpuNanoseconds) == [5_000, 77])
    #expect(pod.containers.map(\.written?.bytes) == [3, 3])
    #expect(pod.usage?.cpuNanoseconds == 5_000)
  }
}
