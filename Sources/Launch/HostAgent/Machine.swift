import ChildProcesses
import ClusterConfiguration
import Foundation
import HostEnrollment
import KubernetesCore
import Supervision

/// The name, network and identifiers of a machine.
struct Machine: Sendable {
  var name: String
  var addresses: [InterfaceAddress]
  var routes: [HostRoute]
  /// The SMBIOS UUID. Only root can read it, and not every machine has one.
  var firmwareUUID: String?
  /// Nil if `/etc/machine-id` is empty, or is generated at each boot.
  var machineID: String?
  /// The MAC addresses, by device.
  var hardwareAddresses: [String: String] = [:]
  /// Returns the addresses of a DNS name; none if the lookup fails. Blocks.
  var resolve: @Sendable (String) -> [String] = { _ in [] }

  static var current: Machine {
    func read(_ path: String) -> String {
      String(decoding: KernelFile.read(path) ?? [], as: UTF8.self)
    }
    func identifier(_ path: String) -> String? {
      let text = read(path).trimmingCharacters(in: .whitespacesAndNewlines).lowercased()
      let digits = text.filter { !":-".contains($0) }
      return digits.allSatisfy(\.isHexDigit) && Set(digits).count > 1 ? text : nil
    }
    var hardwareAddresses: [String: String] = [:]
    for device in (try? FileManager.default.contentsOfDirectory(atPath: "/sys/class/net")) ?? [] {
      hardwareAddresses[device] = identifier("/sys/class/net/\(device)/address")
    }
    let machineID = identifier("/etc/machine-id")
    return Machine(
      name: read("/proc/sys/kernel/hostname").trimmingCharacters(in: .newlines),
      addresses: InterfaceAddress.all(),
      routes: HostRoute.parse(table: read("/proc/net/route"))
        + HostRoute.parse(ipv6Table: read("/proc/net/ipv6_route")),
      firmwareUUID: identifier("/sys/class/dmi/id/product_uuid"),
      machineID: machineID == identifier("/run/machine-id") ? nil : machineID,
      hardwareAddresses: hardwareAddresses, resolve: lookUp)
  }

  private static func lookUp(_ name: String) -> [String] {
    // Without AI_ADDRCONFIG, because the machine may get its first address of a family later.
    var hints = addrinfo()
    var list: UnsafeMutablePointer<addrinfo>?
    guard getaddrinfo(name, nil, &hints, &list) == 0, let first = list else { return [] }
    defer { freeaddrinfo(list) }
    return sequence(first: first) { $0.pointee.ai_next }.compactMap { entry in
      var text = [UInt8](repeating: 0, count: Int(NI_MAXHOST))
      let status = getnameinfo(
        entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, socklen_t(NI_MAXHOST), nil, 0,
        NI_NUMERICHOST)
      guard status == 0 else { return nil }
      return IPAddress(String(decoding: text.prefix { $0 != 0 }, as: UTF8.self))?.description
    }
  }

  /// Returns a stable address of `family`, preferably in the subnet of the default gateway, and
  /// then preferably not one of `floating`.
  ///
  /// - Parameter sibling: The host's address of the other family. Its device is preferred to that
  ///   of the default route.
  func defaultAddress(
    of family: IPFamily, beside sibling: String? = nil, avoiding floating: [String] = []
  ) -> String? {
    let route = routes.first { $0.isDefault && $0.family == family }
    let subnet = routes.first { $0.gateway == nil && $0.covers(route?.gateway ?? "") }
    let usable = usableAddresses(of: family).filter(\.isStable)
    for case let device? in [addresses.first { $0.address == sibling }?.device, route?.device] {
      let own = usable.filter { $0.device == device }.map(\.address)
      let candidates = own.filter { !floating.contains($0) } + own.filter(floating.contains)
      if let best = candidates.first(where: { subnet?.covers($0) == true }) ?? candidates.first {
        return best
      }
    }
    return nil
  }

  /// Returns the addresses of `family` that are not loopback addresses.
  func usableAddresses(of family: IPFamily) -> [InterfaceAddress] {
    addresses.filter {
      IPAddress($0.address).map { $0.family == family && !$0.isLoopback } ?? false
    }
  }

  func hasAddress(_ address: String) -> Bool {
    address.hasPrefix("127.") || addresses.contains { $0.address == address }
  }

  /// Returns the first of the host's addresses that the machine does not have.
  func missingAddress(of host: HostConfiguration) -> String? {
    host.addresses.cluster.first { !hasAddress($0) }
  }

  func require(address: String) throws {
    guard !hasAddress(address) else { return }
    let known = addresses.map(\.address).joined(separator: ", ")
    throw OperationError(
      "\(address) is not an address of this host; give one of \(known) with --address")
  }
}
