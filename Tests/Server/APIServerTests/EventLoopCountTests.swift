import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct EventLoopCountTests {
  @Test(
    arguments: [
      ("0::/", [:], 40), ("0::/a/b", ["a/b/cpu.max": "max 100000\n"], 40),
      ("0::/a/b", ["a/b/cpu.max": "800000 100000\n", "a/cpu.max": "250000 100000\n"], 3),
      ("0::/", ["cpu.max": "1000 100000\n"], 1), ("0::/", ["cpu.max": "9000000 100000\n"], 40),
      (
        "2:cpu,cpuacct:/a",
        ["cpu/a/cpu.cfs_quota_us": "400\n", "cpu/a/cpu.cfs_period_us": "100\n"], 4
      ),
      ("2:cpu:/a", ["cpu/a/cpu.cfs_quota_us": "-1\n", "cpu/a/cpu.cfs_period_us": "100\n"], 40),
      ("2:cpuset:/a", ["cpu/a/cpu.cfs_quota_us": "1\n", "cpu/a/cpu.cfs_period_us": "100\n"], 40),
    ] as [(String, [String: String], Int)])
  func theTightestLimitCounts(cgroup: String, files: [String: String], expected: Int) {
    let process = [
      "/proc/self/cgroup": cgroup,
      "/proc/self/status": "Cpus_allowed:\tff,ffffffff\nCpus_allowed_list:\t0-39\n",
    ]
    let count = AvailableCores.count {
      process[$0] ?? files[$0.replacing("/sys/fs/cgroup/", with: "")]
    }
    #expect(count == expected)
  }

  @Test(arguments: [1, 8])
  func watchesOnAllLoopsSeeConcurrentWritesInOneOrder(threads: Int) async throws {
    try await TestServer.run(
      adjust: { $0.threads = threads },
      body: { server in
        #expect(Array(server.api.registry.loops.makeIterator()).count == threads)
        let admin = server.admin
        var watches: [TestStream] = []
        for _ in 0..<8 {
          watches.append(try await admin.open(.GET, ObjectTests.path + "?watch=1"))
          _ = try await watches.last?.head()
        }
        try await withThrowingDiscardingTaskGroup { group in
          for number in 0..<32 {
            group.addTask {
              _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("m\(number)"))
            }
          }
        }
        var orders: Set<[JSONValue?]> = []
        for watch in watches {
          var objects: [JSONValue?] = []
          for _ in 0..<32 { objects.append(try await watch.event()?.object) }
          orders.insert(objects)
          watch.close()
        }
        #expect(orders.map { Set($0).count } == [32])
      })
  }
}
