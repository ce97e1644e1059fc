import Foundation

/// An IPv4 address that is assigned to a network interface of this machine.
public struct InterfaceAddress: Sendable, Hashable {
  public var device: String
  public var address: String

  public init(device: String, address: String) {
    self.device = device
    self.address = address
  }

  /// Returns the addresses of all interfaces, each interface's primary address first.
  public static func all() -> [InterfaceAddress] {
    var list: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&list) == 0, let first = list else { return [] }
    defer { freeifaddrs(list) }
    return sequence(first: first) { $0.pointee.ifa_next }.compactMap { entry in
      guard let socket = entry.pointee.ifa_addr, socket.pointee.sa_family == AF_INET else {
        return nil
      }
      let value = UnsafeRawPointer(socket).load(as: sockaddr_in.self).sin_addr.s_addr
      return InterfaceAddress(
        device: String(cString: entry.pointee.ifa_name),
        address: withUnsafeBytes(of: value) { $0.map { String($0) }.joined(separator: ".") })
    }
  }
}
