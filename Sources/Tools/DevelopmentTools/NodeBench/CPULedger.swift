import Foundation

/// Sums the CPU time of a changing set of processes. Sample a process before it is killed.
struct CPULedger {
  private var seconds: [Int32: Double] = [:]

  /// Returns the CPU seconds of all processes that were ever sampled.
  mutating func sample(_ processes: some Sequence<Int32>) -> Double {
    for pid in processes {
      var (clock, time) = (clockid_t(), timespec())
      guard clock_getcpuclockid(pid, &clock) == 0, clock_gettime(clock, &time) == 0 else {
        continue
      }
      seconds[pid] = Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
    return seconds.values.reduce(0, +)
  }
}
