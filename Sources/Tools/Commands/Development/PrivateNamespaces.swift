import ChildProcesses
import Foundation
import Synchronization

/// The network and process namespaces in which a command injects faults.
enum PrivateNamespaces {
  /// The reason why they cannot be used here; nil if they can.
  static var obstacle: String? {
    guard geteuid() == 0 else { return "namespaces require root" }
    let path = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
    for tool in ["unshare", "nsenter", "ip", "nft"] {
      let isThere = path.contains {
        FileManager.default.isExecutableFile(atPath: "\($0)/\(tool)")
      }
      if !isThere { return "\(tool) is not in PATH" }
    }
    // The root of a container may lack the capabilities.
    let trial = try? ChildProcess.run([
      "unshare", "--net", "--pid", "--fork", "--mount-proc", "nft", "list", "tables",
    ])
    return trial?.exit.status == 0 ? nil : "this machine denies namespaces or nftables"
  }

  /// Runs this command again in new namespaces, with `--isolated`, and returns its exit status.
  /// Its processes, devices and temporary files end with it.
  static func rerun() async throws -> Int32 {
    let directory = try Self.makeDirectory()
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let process = try ChildProcess.start(
      [
        "unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c",
        "ip link set lo up && exec \"$0\" \"$@\"", BenchCommand.Run.binary,
      ] + CommandLine.arguments.dropFirst() + ["--isolated"],
      .init(
        input: .inherited, output: .inherited, errors: .inherited,
        environment: ["TMPDIR": directory]))
    let namespaceInit = Mutex<pid_t?>(nil)
    let status = await withTaskCancellationHandler {
      await process.waited().status
    } onCancel: {
      namespaceInit.withLock { $0 = Self.firstChild(of: process.pid) }
      // unshare ignores SIGTERM.
      process.signal(SIGKILL)
    }
    // The servers can write to the directory until then: init is the last process to end.
    if let pid = namespaceInit.withLock(\.self) {
      ProcessWatch.waitForEnd(pid: pid, timeoutMilliseconds: 20_000)
    }
    return status
  }

  private static func firstChild(of pid: pid_t) -> pid_t? {
    let path = "/proc/\(pid)/task/\(pid)/children"
    let children = try? FileHandle(forReadingAtPath: path)?.readToEnd()
    return pid_t(String(decoding: children ?? Data(), as: UTF8.self).prefix(while: \.isNumber))
  }

  static func makeDirectory() throws -> String {
    let path = FileManager.default.temporaryDirectory
      .appendingPathComponent("taffrail-torture-\(UUID().uuidString.prefix(8).lowercased())").path
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    return path
  }
}
