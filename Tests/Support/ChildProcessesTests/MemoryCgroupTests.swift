import ChildProcesses
import Testing

@Suite struct MemoryCgroupTests {
  private func cgroup(_ membership: String, _ files: [String: String]) -> MemoryCgroup {
    MemoryCgroup { path in
      switch path {
      case "/proc/self/cgroup": membership
      case "/proc/meminfo": "MemTotal:        4096 kB\nMemFree:  1 kB\n"
      default: files[String(path.dropFirst("/sys/fs/cgroup".count))] ?? ""
      }
    }
  }

  @Test func theSmallestLimitOfAllAncestorsCounts() {
    let files = [
      "/a/b/memory.max": "max\n", "/a/memory.max": "2000\n", "/memory.max": "3000\n",
      "/a/b/memory.events": "oom 5\noom_kill 2\n", "/a/memory.events": "oom_kill 9\n",
    ]
    let found = cgroup("0::/a/b\n", files)
    #expect(found.limitBytes == 2_000)
    #expect(found.outOfMemoryKills == 2)
  }

  /// A container without a cgroup namespace has its own cgroup mounted as the root.
  @Test func version1IsReadWhereItHasTheController() {
    let files = [
      "/memory/memory.limit_in_bytes": "9223372036854771712\n",
      "/memory/memory.stat": "cache 1\nhierarchical_memory_limit 5000\n",
      "/memory/memory.oom_control": "oom_kill_disable 0\noom_kill 1\n",
    ]
    let found = cgroup("0::/\n4:cpu,memory:/docker/a:b\n", files)
    #expect(found.limitBytes == 5_000)
    #expect(found.outOfMemoryKills == 1)
  }

  @Test func withoutALimitTheMachineCounts() {
    #expect(cgroup("", [:]).limitBytes == 4 << 20)
    #expect(MemoryCgroup { _ in "" }.limitBytes == nil)
  }
}
