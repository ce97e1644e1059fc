import ChildProcesses
import Foundation
import Synchronization

/// One to three etcd servers on the loopback interface, in a folder that goes with them.
package final class EtcdCluster: Sendable {
  package struct Failure: Error, CustomStringConvertible {
    package var description: String

    package init(description: String) { self.description = description }
  }

  package let clients: [(host: String, port: Int)]
  /// The client URL of each member.
  package let urls: [String]
  private let folder: String
  private let commands: [[String]]
  private let servers: Mutex<[ChildProcess]> = Mutex([])

  package var processes: [Int32] { servers.withLock { $0.map(\.pid) } }

  /// Where etcd is; Debian's package etcd-server has it.
  package static func binary() throws -> String {
    guard let found = program("etcd") else {
      throw Failure(description: "etcd is not installed; run apt-get install etcd-server")
    }
    return found
  }

  /// Where a program is that is found by its name.
  package static func program(_ name: String) -> String? {
    let path = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
    return (path + ["/usr/bin", "/usr/local/bin"]).map { "\($0)/\(name)" }
      .first(where: FileManager.default.isExecutableFile(atPath:))
  }

  /// `etcd Version: 3.4.23`.
  package static func version(_ binary: String) -> String {
    guard let result = try? ChildProcess.run([binary, "--version"]) else { return "unknown" }
    return result.outputText.split(separator: "\n").first.map(String.init) ?? "unknown"
  }

  /// - Parameter arguments: Further flags for each member. `--cert-file` selects HTTPS.
  package init(binary: String, folder: String, servers count: Int = 3, arguments: [String] = [])
    throws
  {
    self.folder = folder
    let ports = try Self.freePorts(2 * count)
    let names = ["one", "two", "three"].prefix(count)
    let initial = zip(names, ports[count...]).map { "\($0)=http://127.0.0.1:\($1)" }
      .joined(separator: ",")
    let scheme = arguments.contains("--cert-file") ? "https" : "http"
    let urls = ports[..<count].map { "\(scheme)://127.0.0.1:\($0)" }
    self.urls = urls
    clients = ports[..<count].map { ("127.0.0.1", $0) }
    commands = names.enumerated().map { number, name in
      let client = urls[number]
      let peer = "http://127.0.0.1:\(ports[count + number])"
      return [
        binary, "--name", name, "--data-dir", "\(folder)/\(name)", "--listen-client-urls", client,
        "--advertise-client-urls", client, "--listen-peer-urls", peer,
        "--initial-advertise-peer-urls", peer, "--initial-cluster", initial,
        "--initial-cluster-state", "new", "--log-level", "error",
      ] + arguments
    }
    for command in commands {
      do {
        let server = try ChildProcess.start(command)
        servers.withLock { $0.append(server) }
      } catch {
        stop()
        throw Failure(description: "cannot start etcd: \(error)")
      }
    }
  }

  package func signal(_ member: Int, _ number: Int32) {
    servers.withLock { $0[member] }.signal(number)
  }

  package func kill(_ member: Int) { servers.withLock { $0[member] }.killAndWait() }

  /// Starts a killed member on its data.
  package func restart(_ member: Int) throws {
    let server = try ChildProcess.start(commands[member])
    servers.withLock { $0[member] = server }
  }

  package func stop() {
    let servers = servers.withLock { $0 }
    for server in servers { server.signal(SIGKILL) }
    for server in servers { server.wait() }
    try? FileManager.default.removeItem(atPath: folder)
  }

  /// The latest results of `freePorts`, which their servers may not have bound yet.
  private static let allocated: Mutex<[Int]> = Mutex([])

  /// Ports that nobody has at the moment.
  package static func freePorts(_ count: Int) throws -> [Int] {
    try allocated.withLock { allocated in
      var ports = try unboundPorts(count)
      while ports.contains(where: allocated.contains) { ports = try unboundPorts(count) }
      allocated = allocated.suffix(256) + ports
      return ports
    }
  }

  private static func unboundPorts(_ count: Int) throws -> [Int] {
    var descriptors: [Int32] = []
    defer { for descriptor in descriptors { close(descriptor) } }
    return try (0..<count).map { _ in
      let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
      descriptors.append(descriptor)
      var address = sockaddr_in()
      address.sin_family = sa_family_t(AF_INET)
      address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
      var length = socklen_t(MemoryLayout<sockaddr_in>.size)
      let isBound = withUnsafeMutablePointer(to: &address) {
        $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
          bind(descriptor, $0, length) == 0 && getsockname(descriptor, $0, &length) == 0
        }
      }
      guard isBound else { throw Failure(description: "no free port on 127.0.0.1") }
      return Int(UInt16(bigEndian: address.sin_port))
    }
  }
}
