import KubernetesCore

/// The counters and limits that only a cgroup provides; CRI statistics lack them.
struct CgroupDetails: Sendable, Equatable {
  struct BlockIO: Sendable, Equatable {
    var reads: UInt64 = 0
    var writes: UInt64 = 0
    var readBytes: UInt64 = 0
    var writtenBytes: UInt64 = 0
  }

  var periods: UInt64?
  var throttledPeriods: UInt64?
  var throttledNanoseconds: UInt64?
  var oomKills: UInt64?
  var cacheBytes: UInt64?
  var swapBytes: UInt64?
  var cpuShares: UInt64?
  var cpuPeriodMicroseconds: UInt64?
  /// Nil without a limit, like the three that follow.
  var cpuQuotaMicroseconds: UInt64?
  var memoryLimitBytes: UInt64?
  var swapLimitBytes: UInt64?
  var memoryReservationBytes: UInt64?
  /// By device number, `MAJOR:MINOR`.
  var blockIO: [String: BlockIO] = [:]
}

/// Parses the files of one cgroup. Pure.
struct CgroupUsageParser {
  /// Returns the text of a file, empty if it is missing. Takes the cgroup v1 controller and the name.
  var file: (_ controller: String, _ name: String) -> String

  /// Returns nil if CPU or memory usage is missing, as when the cgroup was removed.
  func usage(isUnified: Bool, at time: Timestamp) -> UsageSnapshot.Usage? {
    isUnified ? version2(at: time) : version1(at: time)
  }

  private func version1(at time: Timestamp) -> UsageSnapshot.Usage? {
    guard let cpu = number("cpuacct", "cpuacct.usage"),
      let bytes = number("memory", "memory.usage_in_bytes")
    else { return nil }
    let (throttling, memory) = (table("cpu", "cpu.stat"), table("memory", "memory.stat"))
    let details = CgroupDetails(
      periods: throttling["nr_periods"], throttledPeriods: throttling["nr_throttled"],
      throttledNanoseconds: throttling["throttled_time"],
      oomKills: table("memory", "memory.oom_control")["oom_kill"],
      cacheBytes: memory["total_cache"], swapBytes: memory["total_swap"] ?? 0,
      cpuShares: number("cpu", "cpu.shares"),
      cpuPeriodMicroseconds: number("cpu", "cpu.cfs_period_us"),
      cpuQuotaMicroseconds: limit("cpu", "cpu.cfs_quota_us"),
      memoryLimitBytes: limit("memory", "memory.limit_in_bytes"),
      swapLimitBytes: limit("memory", "memory.memsw.limit_in_bytes"),
      memoryReservationBytes: limit("memory", "memory.soft_limit_in_bytes"),
      blockIO: version1BlockIO())
    return Self.usage(
      at: time, cpuNanoseconds: cpu, inactiveFileBytes: memory["total_inactive_file"],
      memory: UsageSnapshot.Memory(
        usageBytes: bytes, rssBytes: memory["total_rss"], pageFaults: memory["total_pgfault"],
        majorPageFaults: memory["total_pgmajfault"]), details: details)
  }

  private func version2(at time: Timestamp) -> UsageSnapshot.Usage? {
    let cpu = table("", "cpu.stat")
    guard let microseconds = cpu["usage_usec"], let bytes = number("", "memory.current") else {
      return nil
    }
    let memory = table("", "memory.stat")
    let bandwidth = rows("", "cpu.max").first ?? []
    let details = CgroupDetails(
      periods: cpu["nr_periods"], throttledPeriods: cpu["nr_throttled"],
      throttledNanoseconds: cpu["throttled_usec"].map { $0 &* 1_000 },
      oomKills: table("", "memory.events")["oom_kill"], cacheBytes: memory["file"],
      swapBytes: number("", "memory.swap.current") ?? 0,
      cpuShares: number("", "cpu.weight").map {
        UInt64(PodCgroup.shares(weight: Int64(min(max($0, 1), 10_000))))
      },
      cpuPeriodMicroseconds: bandwidth.dropFirst().first.flatMap { UInt64($0) },
      cpuQuotaMicroseconds: bandwidth.first.flatMap { UInt64($0) },
      memoryLimitBytes: limit("", "memory.max"), swapLimitBytes: limit("", "memory.swap.max"),
      memoryReservationBytes: limit("", "memory.min"), blockIO: version2BlockIO())
    return Self.usage(
      at: time, cpuNanoseconds: microseconds &* 1_000, inactiveFileBytes: memory["inactive_file"],
      memory: UsageSnapshot.Memory(
        usageBytes: bytes, rssBytes: memory["anon"], pageFaults: memory["pgfault"],
        majorPageFaults: memory["pgmajfault"]), details: details)
  }

  private static func usage(
    at time: Timestamp, cpuNanoseconds: UInt64, inactiveFileBytes: UInt64?,
    memory: UsageSnapshot.Memory, details: CgroupDetails
  ) -> UsageSnapshot.Usage {
    let bytes = memory.usageBytes ?? 0
    let workingSet = bytes - min(bytes, inactiveFileBytes ?? 0)
    var memory = memory
    memory.availableBytes = details.memoryLimitBytes.map { $0 - min($0, workingSet) }
    return UsageSnapshot.Usage(
      time: time, cpuNanoseconds: cpuNanoseconds, workingSetBytes: workingSet, memory: memory,
      details: details)
  }

  /// Lines have the form `254:0 Read 12`.
  private func version1BlockIO() -> [String: CgroupDetails.BlockIO] {
    typealias Counter = WritableKeyPath<CgroupDetails.BlockIO, UInt64>
    var devices: [String: CgroupDetails.BlockIO] = [:]
    func add(_ name: String, read: Counter, write: Counter) {
      for row in rows("blkio", "blkio.throttle.\(name)_recursive")
      where row.count == 3 && (row[1] == "Read" || row[1] == "Write") {
        let counter = row[1] == "Read" ? read : write
        devices[String(row[0]), default: .init()][keyPath: counter] = UInt64(row[2]) ?? 0
      }
    }
    add("io_serviced", read: \.reads, write: \.writes)
    add("io_service_bytes", read: \.readBytes, write: \.writtenBytes)
    return devices
  }

  /// Lines have the form `254:0 rbytes=4096 wbytes=0 rios=1 wios=0`.
  private func version2BlockIO() -> [String: CgroupDetails.BlockIO] {
    var devices: [String: CgroupDetails.BlockIO] = [:]
    for row in rows("", "io.stat") where row.count > 1 {
      func value(_ key: String) -> UInt64 {
        row.first { $0.hasPrefix(key) }.flatMap { UInt64($0.dropFirst(key.count)) } ?? 0
      }
      devices[String(row[0])] = CgroupDetails.BlockIO(
        reads: value("rios="), writes: value("wios="), readBytes: value("rbytes="),
        writtenBytes: value("wbytes="))
    }
    return devices
  }

  /// Maps device numbers to paths, from the text of `/proc/partitions`.
  static func devicePaths(partitions: String) -> [String: String] {
    var paths: [String: String] = [:]
    for row in rows(of: partitions) where row.count == 4 && UInt64(row[0]) != nil {
      paths["\(row[0]):\(row[1])"] = "/dev/\(row[3])"
    }
    return paths
  }

  private static func rows(of text: String) -> [[Substring]] {
    text.utf8.split(separator: UInt8(ascii: "\n")).map {
      $0.split(separator: UInt8(ascii: " ")).map { Substring($0) }
    }
  }

  private func rows(_ controller: String, _ name: String) -> [[Substring]] {
    Self.rows(of: file(controller, name))
  }

  private func table(_ controller: String, _ name: String) -> [Substring: UInt64] {
    var values: [Substring: UInt64] = [:]
    for row in rows(controller, name) where row.count == 2 { values[row[0]] = UInt64(row[1]) }
    return values
  }

  private func number(_ controller: String, _ name: String) -> UInt64? {
    rows(controller, name).first?.first.flatMap { UInt64($0) }
  }

  /// The kernel writes "no limit" as `max`, as -1 or as a number close to `Int64.max`.
  private func limit(_ controller: String, _ name: String) -> UInt64? {
    number(controller, name).flatMap { $0 > 1 << 62 ? nil : $0 }
  }
}
