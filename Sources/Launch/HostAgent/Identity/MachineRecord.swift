import ClusterConfiguration

/// The machine on which a host last ran, stored in `machine.json`. It shows that the host's files
/// were copied or moved to another one.
struct MachineRecord: Sendable, Hashable, Codable {
  static let fileName: String = "machine.json"

  var hostname: String?
  var firmwareUUID: String?
  var machineID: String?
  /// The MAC address of the device with the host's address, or else of the default route's.
  var hardwareAddress: String?
  /// The device with the host's address if it has no MAC address, as a VPN's.
  var tunnelDevice: String?

  init(of machine: Machine, host: HostConfiguration) {
    (hostname, firmwareUUID, machineID) = (machine.name, machine.firmwareUUID, machine.machineID)
    let devices = [
      machine.addresses.first { $0.address == host.address }?.device,
      machine.routes.first(where: \.isDefault)?.device,
    ]
    hardwareAddress = devices.lazy.compactMap { $0.flatMap { machine.hardwareAddresses[$0] } }.first
    tunnelDevice = devices[0].flatMap { machine.hardwareAddresses[$0] == nil ? $0 : nil }
  }

  /// Returns whether `device` is the one that had the host's address.
  func isClusterDevice(_ device: String, of machine: Machine) -> Bool {
    if let tunnelDevice { return device == tunnelDevice }
    return hardwareAddress != nil && machine.hardwareAddresses[device] == hardwareAddress
  }

  /// Reads the file. A missing or corrupt one records nothing, as on a host of an earlier release.
  init(home: TaffrailHome) {
    guard let stored = try? JSONFile.read(Self.self, at: Self.path(in: home)) else { return }
    self = stored
  }

  func write(in home: TaffrailHome) throws {
    guard self != MachineRecord(home: home) else { return }
    try JSONFile.write(self, to: Self.path(in: home))
  }

  /// Returns how `machine` differs from the recorded one; nil if it is the same. Pure.
  ///
  /// A new machine ID with the same address and the same firmware or network device, and a new
  /// address on the same device, are changes to one machine.
  func difference(from machine: Machine, host: HostConfiguration) -> String? {
    let hasAddress = machine.hasAddress(host.address)
    let isSameFirmware = firmwareUUID.flatMap { own in machine.firmwareUUID.map { $0 == own } }
    if isSameFirmware == false { return "it has another firmware UUID" }
    let hasDevice = hardwareAddress.map(machine.hardwareAddresses.values.contains) ?? false
    let isSameHardware = isSameFirmware == true || hasDevice
    if machineID != nil, machineID != machine.machineID, !isSameHardware || !hasAddress {
      return "it has another machine ID"
    }
    return hasAddress || hasDevice ? nil : "it does not have the address \(host.address)"
  }

  static func path(in home: TaffrailHome) -> String { "\(home.path)/\(fileName)" }
}
