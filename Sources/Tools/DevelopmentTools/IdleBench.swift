import Foundation

/// Measures the CPU time that running processes use while nothing happens.
public enum IdleBench {
  /// Returns the CPU seconds per minute of each subcommand, summed over its processes.
  ///
  /// - Throws: If a process is absent or ends meanwhile.
  public static func run(processes: [Int32], seconds: Int) async throws -> BenchReport {
    let roles = try Dictionary(grouping: Set(processes), by: role)
    let (meters, start) = (roles.mapValues { CPUMeter($0) }, ContinuousClock.now)
    try await Task.sleep(for: .seconds(seconds))
    let minutes = (ContinuousClock.now - start) / .seconds(60)
    let used = meters.mapValues { $0.serverSeconds / minutes }
    _ = try processes.map(role)
    var report = BenchReport()
    for (role, value) in used.sorted(by: { $0.key < $1.key }) {
      report.add("idle", role, value, "CPU s/min")
    }
    report.add("idle", "total", used.values.reduce(0, +), "CPU s/min")
    return report
  }

  private static func role(of pid: Int32) throws -> String {
    let line = (try? String(contentsOfFile: "/proc/\(pid)/cmdline", encoding: .utf8)) ?? ""
    guard !line.isEmpty else {
      throw HollowCluster.Failure(description: "process \(pid) is not running; see its log")
    }
    let words = line.split(separator: "\0").prefix(2).compactMap { $0.split(separator: "/").last }
    return ["server", "kubelet", "run", "endpoint"].first { words.contains($0[...]) } ?? "other"
  }
}
