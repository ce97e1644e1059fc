import Foundation
import Glibc
import Synchronization

/// Ports of 127.0.0.1 that nobody listens on.
enum FreePorts {
  struct None: Error {}

  /// Below the range that the kernel gives to outgoing connections, which could take one in
  /// between, and below that in which `taffrail torture` looks.
  private static let range = 20_000..<26_000
  /// Other tests of this process may not listen on theirs yet.
  private static let given = Mutex<Set<Int>>([])

  static func find(_ count: Int) throws -> [Int] {
    var found: Set<Int> = []
    for _ in 0..<1_000 where found.count < count {
      let port = Int.random(in: range)
      guard given.withLock({ $0.insert(port).inserted }) else { continue }
      if (try? HeldPort(port)) != nil { found.insert(port) }
    }
    guard found.count == count else { throw None() }
    return found.sorted()
  }
}

/// A port on which this process listens.
final class HeldPort: Sendable {
  let port: Int
  private let descriptor: Int32

  init(_ wanted: Int) throws {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    var name = sockaddr_in()
    name.sin_family = sa_family_t(AF_INET)
    name.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    name.sin_port = UInt16(wanted).bigEndian
    let size = socklen_t(MemoryLayout<sockaddr_in>.size)
    let isBound = withUnsafePointer(to: name) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(descriptor, $0, size) == 0
      }
    }
    guard isBound, listen(descriptor, 1) == 0 else {
      close(descriptor)
      throw FreePorts.None()
    }
    self.descriptor = descriptor
    port = wanted
  }

  /// Whether a client has connected. Connections are never accepted.
  var hasPendingConnection: Bool {
    var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return Glibc.poll(&request, 1, 0) > 0
  }

  deinit { close(descriptor) }
}
