import ChildProcesses
import Glibc

/// What this process uses, from Linux' /proc.
public struct ProcessUsage: Sendable, Hashable {
  var cpuSeconds = 0.0
  /// Since 1970.
  public private(set) var startSeconds = 0.0
  var threads = 0.0
  var virtualBytes = 0.0
  var residentBytes = 0.0
  var openFiles = 0.0
  var maximumFiles = 0.0

  public static func read() -> ProcessUsage {
    func text(_ path: String) -> String {
      String(decoding: KernelFile.read(path) ?? [], as: UTF8.self)
    }
    var usage = ProcessUsage(
      stat: text("/proc/self/stat"), machineStat: text("/proc/stat"),
      ticksPerSecond: Double(max(1, sysconf(Int32(_SC_CLK_TCK)))),
      pageBytes: Double(sysconf(Int32(_SC_PAGESIZE))))
    usage.openFiles = Double(countOpenFiles())
    var limit = rlimit()
    if getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 {
      usage.maximumFiles = Double(limit.rlim_cur)
    }
    return usage
  }

  /// - Parameters:
  ///   - stat: of /proc/self/stat, as proc_pid_stat(5) has it.
  ///   - machineStat: of /proc/stat, which says when the machine was started.
  init(stat: String, machineStat: String, ticksPerSecond: Double, pageBytes: Double) {
    // The second field is the program's name, which may hold anything.
    guard let end = stat.lastIndex(of: ")") else { return }
    let fields = stat[end...].split(whereSeparator: \.isWhitespace).dropFirst()
      .map { Double($0) ?? 0 }
    /// By the numbers of the manual.
    func field(_ number: Int) -> Double {
      fields.indices.contains(number - 3) ? fields[number - 3] : 0
    }
    let boot = machineStat.split(separator: "\n").first { $0.hasPrefix("btime ") }
      .flatMap { Double($0.dropFirst(6)) }
    cpuSeconds = (field(14) + field(15)) / ticksPerSecond
    threads = field(20)
    startSeconds = (boot ?? 0) + field(22) / ticksPerSecond
    virtualBytes = field(23)
    residentBytes = field(24) * pageBytes
  }

  private static func countOpenFiles() -> Int {
    guard let folder = opendir("/proc/self/fd") else { return 0 }
    defer { closedir(folder) }
    var count = 0
    while readdir(folder) != nil { count += 1 }
    // Neither `.` and `..` nor the one that lists them.
    return count - 3
  }

  // MARK: For Prometheus

  /// Under the names that its clients use.
  public var families: [MetricFamily] {
    [
      Self.family("cpu_seconds_total", .counter, "Total user and system CPU time, in seconds.", cpuSeconds),
      Self.family("threads", .gauge, "Threads.", threads),
      Self.family("virtual_memory_bytes", .gauge, "Virtual memory size, in bytes.", virtualBytes),
      Self.family("resident_memory_bytes", .gauge, "Resident memory size, in bytes.", residentBytes), startTime,
      Self.family("open_fds", .gauge, "Open file descriptors.", openFiles),
      Self.family("max_fds", .gauge, "Maximum number of open file descriptors.", maximumFiles),
    ]
  }

  public var startTime: MetricFamily {
    Self.family("start_time_seconds", .gauge, "Process start time, in Unix seconds.", startSeconds)
  }

  private static func family(
    _ name: String, _ kind: MetricFamily.Kind, _ help: String, _ value: Double
  ) -> MetricFamily {
    MetricFamily("process_\(name)", kind, help, [.init(labels: [], value: value)])
  }
}
