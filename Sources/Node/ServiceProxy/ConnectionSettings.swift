import ChildProcesses
import Foundation

/// The size and timeouts of the conntrack table, with kube-proxy's defaults.
///
/// A connection whose entry is dropped or considered invalid is no longer translated, and breaks.
struct ConnectionSettings: Sendable {
  private static let entriesPerCore: Int = 32_768
  private static let entryLimits: ClosedRange<Int> = 131_072...1_048_576
  private static let entriesPerBucket: Int = 4
  private static let bucketsName: String = "nf_conntrack_buckets"
  private static let tcp: [(name: String, value: Int)] = [
    // In seconds. A half-closed connection may carry data for a long time.
    ("nf_conntrack_tcp_timeout_close_wait", 3_600),
    ("nf_conntrack_tcp_timeout_established", 86_400),
    // Segments outside the window, as after packet loss, are not invalid.
    ("nf_conntrack_tcp_be_liberal", 1),
  ]

  /// The file of `PATH:VALUE` lines that `taffrail reset` restores; nil to record nothing.
  var recordPath: String?
  var directory: String = "/proc/sys/net/netfilter"
  /// The online CPUs of the machine, whatever the affinity of this process.
  var cores: Int = sysconf(Int32(_SC_NPROCESSORS_ONLN))

  /// Writes the settings, whose files exist once there are NAT rules. The table never shrinks.
  ///
  /// - Returns: The settings that could not be written.
  func apply() -> [String] {
    let changes =
      Self.tcp.filter { value(of: $0.name) != $0.value }
      + sizes.filter { (value(of: $0.name) ?? .max) < $0.value }
    return changes.filter { (try? set($0.name, to: $0.value)) == nil }
      .map { "\($0.name) = \($0.value)" }
  }

  /// Empty unless this is the initial network namespace, because all namespaces share the table.
  ///
  /// The kernel makes `nf_conntrack_buckets` read-only in the others. The module parameter
  /// `hashsize`, which is the same value, has no such protection.
  private var sizes: [(name: String, value: Int)] {
    var status = stat()
    let buckets = path(of: Self.bucketsName)
    guard stat(buckets, &status) == 0, status.st_mode & S_IWUSR != 0, access(buckets, W_OK) == 0
    else { return [] }
    let limits = Self.entryLimits
    let entries = min(max(cores * Self.entriesPerCore, limits.lowerBound), limits.upperBound)
    return [("nf_conntrack_max", entries), (Self.bucketsName, entries / Self.entriesPerBucket)]
  }

  private func path(of name: String) -> String { "\(directory)/\(name)" }

  private func value(of name: String) -> Int? {
    Int(KernelFile.text(path(of: name)).trimmingCharacters(in: .whitespacesAndNewlines))
  }

  private func set(_ name: String, to new: Int) throws {
    if let old = value(of: name) { try record(old, of: path(of: name)) }
    try Data("\(new)\n".utf8).write(to: URL(fileURLWithPath: path(of: name)))
  }

  /// Keeps the first value of a setting. The pod network's record cannot have it if the conntrack
  /// module was loaded later.
  private func record(_ value: Int, of path: String) throws {
    guard let recordPath,
      !KernelFile.text(recordPath).split(separator: "\n").contains(where: {
        $0.hasPrefix("\(path):")
      })
    else { return }
    let descriptor = open(recordPath, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0o644)
    guard descriptor >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
    try FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
      .write(contentsOf: Data("\(path):\(value)\n".utf8))
  }
}
