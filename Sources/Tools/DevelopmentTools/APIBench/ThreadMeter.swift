import Foundation

/// Measures the CPU time of processes by thread name. Threads that end meanwhile are left out.
struct ThreadMeter {
  private let processes: [Int32]
  private let start: [String: (role: String, seconds: Double)]

  init(_ processes: some Sequence<Int32>) {
    self.processes = Array(processes)
    start = Self.threads(of: self.processes)
  }

  /// Adds the CPU time per request of each role, summed over its threads.
  func add(_ name: String, count: Int, to report: inout BenchReport, part: String) {
    var roles: [String: Double] = [:]
    for (id, thread) in Self.threads(of: processes) {
      roles[thread.role, default: 0] += (thread.seconds - (start[id]?.seconds ?? 0)) * 1e6
    }
    for (role, total) in roles.sorted(by: { $0.key < $1.key }) where total >= Double(count) / 10 {
      report.add(part, "\(name): CPU of threads \(role)", total / Double(count), "µs each")
    }
  }

  private static func threads(of processes: [Int32]) -> [String: (role: String, seconds: Double)] {
    var threads: [String: (role: String, seconds: Double)] = [:]
    for path in processes.map({ "/proc/\($0)/task" }) {
      for id in (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] {
        guard let name = try? String(contentsOfFile: "\(path)/\(id)/comm", encoding: .utf8),
          let times = try? String(contentsOfFile: "\(path)/\(id)/schedstat", encoding: .utf8),
          let nanoseconds = Double(times.prefix { $0 != " " })
        else { continue }
        threads[id] = (name.trimmingCharacters(in: .letters.inverted), nanoseconds / 1e9)
      }
    }
    return threads
  }
}
