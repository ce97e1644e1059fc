import Foundation

/// The size of one request, of its response, and of the memory that the server took for it.
struct RequestCost: Sendable {
  /// Aliases may multiply the text by 100, and a parsed value takes about a hundred times its text.
  static let responseMultiple: Int = 200
  static let memoryMultiple: Int = 15_000
  /// For an error's fixed text and limits, and for the buffers and tables of a first use.
  static let baseResponseBytes: Int = 256 << 10
  static let baseMemoryBytes: Int = 16 << 20

  var requestBytes: Int
  var responseBytes: Int
  var memoryBytes: Int

  /// Describes the cost if it exceeds the multiples.
  var violation: String? {
    if responseBytes > Self.baseResponseBytes + Self.responseMultiple * requestBytes {
      return "\(requestBytes) bytes got a response of \(responseBytes)"
    }
    if memoryBytes > Self.baseMemoryBytes + Self.memoryMultiple * requestBytes {
      return "\(requestBytes) bytes took \(memoryBytes) of memory"
    }
    return nil
  }
}

/// Measures how far the resident memory of a process rises above its level at creation.
struct PeakMemory {
  private let pid: Int32
  private let start: Int

  /// Resets the kernel's record of the peak; see `clear_refs` in proc(5).
  init(of pid: Int32) throws {
    self.pid = pid
    try Data("5".utf8).write(to: URL(fileURLWithPath: "/proc/\(pid)/clear_refs"))
    start = Self.peak(of: pid)
  }

  var bytes: Int { max(0, Self.peak(of: pid) - start) }

  private static func peak(of pid: Int32) -> Int {
    let status = (try? String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8)) ?? ""
    let line = status.split(separator: "\n").first { $0.hasPrefix("VmHWM:") }
    return (line.flatMap { Int($0.filter(\.isNumber)) } ?? 0) * 1_024
  }
}
