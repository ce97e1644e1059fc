import ChildProcesses
import ContainerRuntime
import Foundation
import Glibc
import PodNetwork

/// The cgroup of a pod or of a group of pods. The runtime creates it, but neither limits nor
/// removes it.
struct PodCgroup: Sendable, Hashable {
  private static let base = CgroupDriver.mountPoint

  /// The driver-independent path.
  var path: String
  var driver: CgroupDriver

  /// Below the base of each hierarchy; also a sandbox's `cgroup_parent`.
  var directory: String { driver.directory(of: path) }

  var exists: Bool { access(file("cpu", "cgroup.procs"), F_OK) == 0 }

  static var isUnified: Bool { CgroupDriver.isUnified }

  /// Whether the kernel accounts for swap in cgroups. The root of cgroup v2 has no such file.
  static let limitsSwap: Bool = {
    guard isUnified else { return access("\(base)/memory/memory.memsw.limit_in_bytes", F_OK) == 0 }
    let children = (try? FileManager.default.contentsOfDirectory(atPath: base)) ?? []
    return ([""] + children).contains { access("\(base)/\($0)/memory.swap.max", F_OK) == 0 }
  }()

  /// With separate hierarchies one may be named after several controllers.
  private func file(_ controller: String, _ name: String) -> String {
    if Self.isUnified { return "\(Self.base)\(directory)/\(name)" }
    return "\(Self.base)/\(controller)\(directory)/\(name)"
  }

  private func read(_ controller: String, _ name: String) -> String? {
    KernelFile.read(file(controller, name)).map {
      String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
    }
  }

  private func write(_ controller: String, _ name: String, _ text: String) throws(PodError) {
    let file = file(controller, name)
    let descriptor = open(file, O_WRONLY)
    defer { if descriptor >= 0 { close(descriptor) } }
    let written = descriptor < 0 ? -1 : Glibc.write(descriptor, text, text.utf8.count)
    guard written < 0 else { return }
    throw PodError(
      "ResizeError", "\(file) cannot be set to \(text): \(String(cString: strerror(errno)))")
  }

  // MARK: Bounds

  /// Nil where there is no such cgroup.
  func resources() -> ContainerResources? {
    func limit(_ text: String?) -> Int64 {
      // Without separate hierarchies none is `max`, with them it is -1 or next to Int64.max.
      let amount = text.flatMap { Int64($0) } ?? 0
      return amount < 0 || amount > 1 << 60 ? 0 : amount
    }
    if Self.isUnified {
      guard let weight = read("", "cpu.weight").flatMap({ Int64($0) }) else { return nil }
      return ContainerResources(
        cpuShares: Self.shares(weight: weight),
        cpuQuotaMicroseconds: limit(
          read("", "cpu.max")?.split(separator: " ").first.map(String.init)),
        memoryLimitBytes: limit(read("", "memory.max")))
    }
    guard let shares = read("cpu", "cpu.shares").flatMap({ Int64($0) }) else { return nil }
    return ContainerResources(
      cpuShares: shares, cpuQuotaMicroseconds: limit(read("cpu", "cpu.cfs_quota_us")),
      memoryLimitBytes: limit(read("memory", "memory.limit_in_bytes")))
  }

  /// What `resources` says once the cgroup is held to `wanted`: weights are coarser than shares, and
  /// the kernel counts memory by pages.
  static func readBack(_ wanted: ContainerResources) -> ContainerResources {
    var result = wanted
    if isUnified { result.cpuShares = shares(weight: weight(shares: wanted.cpuShares)) }
    result.memoryLimitBytes -= wanted.memoryLimitBytes % Int64(getpagesize())
    return result
  }

  /// Applies limits that differ from the present ones; does nothing if the cgroup does not exist.
  func hold(to wanted: ContainerResources) async throws(PodError) {
    guard exists, resources() != Self.readBack(wanted) else { return }
    if driver == .systemd {
      // systemd overwrites the files of its units, for example on `daemon-reload`.
      do {
        try await SystemdSlice(path: path).setProperties(Self.systemdProperties(wanted))
      } catch {
        throw PodError("ResizeError", "\(error)")
      }
    }
    try write(wanted)
  }

  /// systemd stores a quota in whole percent of a CPU, so it is rounded up here. `write` then sets
  /// the exact value.
  static func systemdProperties(_ wanted: ContainerResources) -> [String] {
    let (percent, memory) = ((wanted.cpuLimitMilli + 9) / 10, wanted.memoryLimitBytes)
    return [
      "CPUWeight=\(weight(shares: wanted.cpuShares))",
      "CPUQuota=\(percent == 0 ? "" : "\(percent)%")",
      "MemoryMax=\(memory == 0 ? "infinity" : String(memory))",
    ]
  }

  /// Writes what differs.
  private func write(_ wanted: ContainerResources) throws(PodError) {
    guard let current = resources() else { return }
    let (quota, memory) = (wanted.cpuQuotaMicroseconds, wanted.memoryLimitBytes)
    let isUnified = Self.isUnified
    if wanted.cpuShares != current.cpuShares {
      if isUnified {
        try write("", "cpu.weight", String(Self.weight(shares: wanted.cpuShares)))
      } else {
        try write("cpu", "cpu.shares", String(wanted.cpuShares))
      }
    }
    if quota != current.cpuQuotaMicroseconds {
      if isUnified {
        let period = ContainerResources.cpuPeriodMicroseconds
        try write("", "cpu.max", "\(quota == 0 ? "max" : String(quota)) \(period)")
      } else {
        try write("cpu", "cpu.cfs_quota_us", String(quota == 0 ? -1 : quota))
      }
    }
    if memory != current.memoryLimitBytes {
      if isUnified {
        try write("", "memory.max", memory == 0 ? "max" : String(memory))
      } else {
        try write("memory", "memory.limit_in_bytes", String(memory == 0 ? -1 : memory))
      }
    }
  }

  /// Shares from 2 to 262,144 are weights from 1 to 10,000 (KEP-2254).
  static func weight(shares: Int64) -> Int64 { 1 + (shares - 2) * 9999 / 262_142 }
  static func shares(weight: Int64) -> Int64 { 2 + (weight - 1) * 262_142 / 9999 }

  /// The bytes that are held and that the kernel can't take back at once; nil: not known.
  ///
  /// - Parameter id: of a container; empty: of the whole pod.
  func memoryInUse(container id: String) -> Int64? {
    let name = id.isEmpty ? "." : CgroupUsageReader().name(ofContainer: id, in: directory)
    return name.flatMap { memory(in: "\($0)/", excluding: ["inactive_file"]) }
  }

  /// The bytes in use without any page cache; nil if the cgroup does not exist.
  func unreclaimableMemory() -> Int64? {
    memory(in: "", excluding: ["inactive_file", "active_file"])
  }

  private func memory(in folder: String, excluding statistics: [String]) -> Int64? {
    let usage = read(
      "memory", "\(folder)\(Self.isUnified ? "memory.current" : "memory.usage_in_bytes")")
    guard let usage = usage.flatMap({ Int64($0) }) else { return nil }
    let lines = (KernelFile.read(file("memory", "\(folder)memory.stat")) ?? [])
      .split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
    return statistics.map { Self.isUnified ? "\($0) " : "total_\($0) " }.reduce(usage) { rest, name in
      rest - (lines.first { $0.hasPrefix(name) }.flatMap { Int64($0.dropFirst(name.count)) } ?? 0)
    }
  }

  // MARK: End

  func remove() async {
    if driver == .systemd { await OwnThread.value { SystemdSlice(path: path).remove() } }
    let hierarchies = (try? FileManager.default.contentsOfDirectory(atPath: Self.base)) ?? []
    for hierarchy in [""] + hierarchies {
      // Fails where there is none, or where something still runs: then it is not ours to end.
      rmdir("\(Self.base)/\(hierarchy)\(directory)")
    }
  }
}
