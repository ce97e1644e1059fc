import Foundation

/// CPU time of the servers, and of the load generator beside them, during one measurement.
struct CPUMeter {
  private let processes: [Int32]
  private let servers: Double
  private let own: Double
  private let start = ContinuousClock.now

  init(_ processes: some Sequence<Int32>) {
    self.processes = Array(processes)
    servers = Self.seconds(self.processes)
    own = Self.seconds([getpid()])
  }

  /// The CPU time of the servers since the meter was created.
  var serverSeconds: Double { Self.seconds(processes) - servers }

  /// Reads the processes' CPU clocks, which count nanoseconds where /proc counts ticks of 10 ms.
  private static func seconds(_ processes: [Int32]) -> Double {
    processes.reduce(0) { sum, pid in
      var (clock, time) = (clockid_t(), timespec())
      guard clock_getcpuclockid(pid, &clock) == 0, clock_gettime(clock, &time) == 0 else {
        return sum
      }
      return sum + Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
  }

  /// Adds what the servers took for each of `count`, and the generator's share of one core.
  func add(_ name: String, count: Int, to report: inout BenchReport, part: String) {
    let elapsed = Double(nanoseconds(ContinuousClock.now - start)) / 1e9
    let servers = serverSeconds
    let own = Self.seconds([getpid()]) - self.own
    report.add(
      part, "\(name): CPU of the servers", servers * 1e6 / Double(max(count, 1)), "µs each")
    report.add(part, "\(name): load generator", own / max(elapsed, 1e-9) * 100, "% of a core")
  }
}
