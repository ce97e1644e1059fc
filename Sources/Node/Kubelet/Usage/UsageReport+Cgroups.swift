import MetricFamilies

/// The cAdvisor series that come from `CgroupDetails`.
extension UsageReport {
  func cgroupFamilies(_ groups: [(labels: Labels, usage: UsageSnapshot.Usage)]) -> [MetricFamily] {
    let cgroups = groups.compactMap { group in
      group.usage.details.map { (labels: group.labels, time: group.usage.time, details: $0) }
    }
    var families: [MetricFamily] = []
    func add(
      _ name: String, _ kind: MetricFamily.Kind, _ help: String, divisor: Double = 1,
      _ value: (CgroupDetails) -> UInt64?
    ) {
      families.add(
        "container_\(name)", kind, help,
        cgroups.compactMap { cgroup in
          value(cgroup.details).map { Sample(cgroup.labels, Double($0) / divisor, cgroup.time) }
        })
    }
    // As in cAdvisor, only cgroups with a CPU limit have throttling series.
    add("cpu_cfs_periods_total", .counter, "Elapsed CPU quota periods.") {
      $0.cpuQuotaMicroseconds == nil ? nil : $0.periods
    }
    add("cpu_cfs_throttled_periods_total", .counter, "CPU quota periods with throttling.") {
      $0.cpuQuotaMicroseconds == nil ? nil : $0.throttledPeriods
    }
    add("cpu_cfs_throttled_seconds_total", .counter, "Time throttled, in seconds.", divisor: 1e9) {
      $0.cpuQuotaMicroseconds == nil ? nil : $0.throttledNanoseconds
    }
    add("oom_events_total", .counter, "Processes ended by the OOM killer.", \.oomKills)
    add("memory_cache", .gauge, "Page cache, in bytes.", \.cacheBytes)
    add("memory_swap", .gauge, "Swap usage, in bytes.", \.swapBytes)
    add("spec_cpu_shares", .gauge, "CPU shares.", \.cpuShares)
    add("spec_cpu_period", .gauge, "CPU quota period, in microseconds.", \.cpuPeriodMicroseconds)
    add("spec_cpu_quota", .gauge, "CPU quota per period, in microseconds.", \.cpuQuotaMicroseconds)
    add("spec_memory_limit_bytes", .gauge, "Memory limit; 0 if none.") { $0.memoryLimitBytes ?? 0 }
    add("spec_memory_swap_limit_bytes", .gauge, "Swap limit; 0 if none.") { $0.swapLimitBytes ?? 0 }
    add("spec_memory_reservation_limit_bytes", .gauge, "Memory reservation; 0 if none.") {
      $0.memoryReservationBytes ?? 0
    }
    let counters: [(String, String, KeyPath<CgroupDetails.BlockIO, UInt64>)] = [
      ("reads", "Completed reads.", \.reads), ("reads_bytes", "Bytes read.", \.readBytes),
      ("writes", "Completed writes.", \.writes), ("writes_bytes", "Bytes written.", \.writtenBytes),
    ]
    for (name, help, counter) in counters {
      families.add(
        "container_fs_\(name)_total", .counter, help,
        cgroups.flatMap { cgroup in
          cgroup.details.blockIO.sorted { $0.key < $1.key }.map { number, io in
            let device = snapshot.machine.devicePaths[number] ?? "/dev/block/\(number)"
            return Sample(
              [("device", device)] + cgroup.labels, Double(io[keyPath: counter]), cgroup.time)
          }
        })
    }
    return families
  }
}
