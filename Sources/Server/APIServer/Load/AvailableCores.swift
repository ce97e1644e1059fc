import UserText

/// Counts the cores that this process may use.
///
/// NIO's count ignores the CPU affinity, and the limit of a cgroup below the root, such as a
/// service's `CPUQuota`.
enum AvailableCores {
  static let current: Int? = count { try? UserText.read($0) }

  /// Returns the least of the affinity mask and the quotas of the process's cgroup and its
  /// ancestors, rounded up; nil if none is readable.
  ///
  /// - Parameter read: Returns the content of a file.
  static func count(read: (String) -> String?) -> Int? {
    func lines(_ path: String) -> [Substring] { read(path)?.split(separator: "\n") ?? [] }
    let label = "Cpus_allowed:"
    var limits = lines("/proc/self/status").filter { $0.hasPrefix(label) }.map { line in
      line.dropFirst(label.count).reduce(0) { $0 + ($1.hexDigitValue?.nonzeroBitCount ?? 0) }
    }
    for line in lines("/proc/self/cgroup") {
      let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard fields.count == 3, fields[1].isEmpty || fields[1].split(separator: ",").contains("cpu")
      else { continue }
      let (root, files) =
        fields[1].isEmpty
        ? ("/sys/fs/cgroup", ["cpu.max"])
        : ("/sys/fs/cgroup/cpu", ["cpu.cfs_quota_us", "cpu.cfs_period_us"])
      let names = fields[2].split(separator: "/").map(String.init)
      for depth in 0...names.count {
        let directory = ([root] + names.prefix(depth)).joined(separator: "/")
        let numbers = files.flatMap { lines("\(directory)/\($0)") }
          .flatMap { $0.split(separator: " ") }.compactMap { Int($0) }.filter { $0 > 0 }
        if numbers.count == 2 { limits.append((numbers[0] - 1) / numbers[1] + 1) }
      }
    }
    return limits.filter { $0 > 0 }.min()
  }
}
