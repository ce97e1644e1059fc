import ChildProcesses
import Foundation
import KubernetesCore

/// An IP address that is assigned to a network interface of this machine.
public struct InterfaceAddress: Sendable, Hashable {
  public var device: String
  public var address: String
  /// False for an IPv6 address that is temporary, deprecated, tentative or a duplicate.
  public var isStable: Bool

  public init(device: String, address: String, isStable: Bool = true) {
    self.device = device
    self.address = address
    self.isStable = isStable
  }

  /// Returns the addresses of all interfaces. In each family, an interface's best one comes first.
  public static func all() -> [InterfaceAddress] {
    let table = String(decoding: KernelFile.read("/proc/net/if_inet6") ?? [], as: UTF8.self)
    return ipv4() + parse(ipv6Table: table)
  }

  /// Parses `/proc/net/if_inet6`, without its link-local addresses. Static addresses precede those
  /// with a lifetime, and global addresses precede unique local ones.
  public static func parse(ipv6Table table: String) -> [InterfaceAddress] {
    // The `IFA_F_` flags of linux/if_addr.h.
    let (temporary, duplicate, deprecated, tentative, permanent) = (0x01, 0x08, 0x20, 0x40, 0x80)
    let rows = table.split(separator: "\n").compactMap {
      line -> (rank: Int, address: IPAddress, entry: InterfaceAddress)? in
      // Columns: address, interface index, prefix length, scope, flags, device.
      let fields = line.split(whereSeparator: \.isWhitespace)
      guard fields.count >= 6, let address = IPAddress(ipv6Digits: fields[0]), !address.isLinkLocal,
        let flags = Int(fields[4], radix: 16)
      else { return nil }
      let entry = InterfaceAddress(
        device: String(fields[5]), address: address.description,
        isStable: flags & (temporary | duplicate | deprecated | tentative) == 0)
      return (flags & permanent == 0 ? 1 : 0, address, entry)
    }
    return rows.sorted { ($0.rank, $0.address) < ($1.rank, $1.address) }.map(\.entry)
  }

  private static func ipv4() -> [InterfaceAddress] {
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

extension IPAddress {
  /// Parses the 32 hexadecimal digits that the kernel's IPv6 tables show.
  public init?(ipv6Digits text: Substring) {
    guard text.utf8.count == 32, let value = UInt128(text, radix: 16) else { return nil }
    self.init(bytes: withUnsafeBytes(of: value.bigEndian) { Array($0) })
  }
}
