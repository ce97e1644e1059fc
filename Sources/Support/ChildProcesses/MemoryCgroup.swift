import Foundation

/// The memory controller of this process's cgroup, in either version.
public struct MemoryCgroup: Sendable {
  private let read: @Sendable (String) -> String
  /// The cgroup's directory, then those of its ancestors.
  private let directories: [String]

  /// - Parameter read: Returns the text of a file, or an empty one if it cannot be read.
  public init(read: @escaping @Sendable (String) -> String = KernelFile.text) {
    self.read = read
    let lines = read("/proc/self/cgroup").split(separator: "\n").map {
      $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
    }.filter { $0.count == 3 }
    let legacy = lines.first { $0[1].split(separator: ",").contains("memory") }
    let root = legacy == nil ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory"
    let names = (legacy ?? lines.first { $0[1].isEmpty })?[2].split(separator: "/") ?? []
    directories = (0...names.count).reversed().map {
      ([root[...]] + names.prefix($0)).joined(separator: "/")
    }
  }

  /// The least of the machine's memory and the limits of the cgroup and its ancestors, in bytes.
  public var limitBytes: Int? {
    let limits = directories.flatMap { directory in
      [
        Int(read("\(directory)/memory.max").trimmingCharacters(in: .newlines)),
        value("hierarchical_memory_limit", in: "\(directory)/memory.stat"),
        Int(read("\(directory)/memory.limit_in_bytes").trimmingCharacters(in: .newlines)),
      ]
    }
    let machine = value("MemTotal:", in: "/proc/meminfo").map { $0 << 10 }
    return (limits + [machine]).compactMap { $0 }.filter { $0 > 0 }.min()
  }

  /// The number of the cgroup's processes that the kernel has killed for lack of memory.
  public var outOfMemoryKills: Int {
    for directory in directories {
      for file in ["memory.events", "memory.oom_control"] {
        if let count = value("oom_kill", in: "\(directory)/\(file)") { return count }
      }
    }
    return 0
  }

  private func value(_ name: String, in file: String) -> Int? {
    for line in read(file).split(separator: "\n") {
      let words: [Substring] = line.split(separator: " ")
      if words.count > 1, words[0] == name { return Int(words[1]) }
    }
    return nil
  }
}
