import ClusterConfiguration
import Foundation
import HostEnrollment
import Testing

@testable import HostAgent

struct HostIdentityTests {
  private static let host: HostConfiguration = HostConfiguration(name: "a", address: "192.0.2.1")

  /// - Parameter text: The firmware UUID, machine ID, address and MAC address; `-` if unknown.
  private static func machine(_ text: String) -> Machine {
    let words = text.split(separator: " ").map { $0 == "-" ? nil : String($0) }
    var machine = Machine(
      name: "a",
      addresses: [InterfaceAddress(device: "eth0", address: "192.0.2.\(words[2] ?? "")")],
      routes: [])
    (machine.firmwareUUID, machine.machineID) = (words[0], words[1])
    machine.hardwareAddresses["eth0"] = words[3]
    return machine
  }

  @Test(
    arguments: [
      ("u m 1 x", "u m 1 x", nil),
      // A clone or a moved disk.
      ("u m 1 x", "v m 1 y", "firmware"), ("u m 1 x", "v n 2 y", "firmware"),
      ("- m 1 x", "- n 1 y", "machine ID"), ("- m 1 x", "- m 2 y", "address"),
      // Containers and some boards share a firmware UUID.
      ("u m 1 x", "u n 2 y", "machine ID"), ("u m 1 x", "u m 2 y", "address"),
      // A new lease, a new network card, a regenerated machine ID, and a user other than root.
      ("- m 1 x", "- m 2 x", nil), ("u m 1 x", "u m 1 y", nil), ("u m 1 x", "u n 1 x", nil),
      ("- m 1 x", "- n 1 x", nil), ("u m 1 x", "- m 1 x", nil),
      // Nothing was recorded.
      ("- - 1 -", "u m 1 x", nil), ("- - 1 -", "u m 2 x", "address"),
    ] as [(String, String, String?)])
  func aMachineIsComparedWithItsRecord(recorded: String, current: String, expected: String?) {
    let difference = MachineRecord(of: Self.machine(recorded), host: Self.host)
      .difference(from: Self.machine(current), host: Self.host)
    #expect(expected.map { difference?.contains($0) == true } ?? (difference == nil))
  }

  @Test(
    arguments: [
      ("own", true, false, true), ("earlier", true, true, false), ("earlier", false, true, false),
      (nil, true, true, false), (nil, false, false, true),
      // Without a record.
      (nil, nil, false, true), ("own", nil, true, true), ("own", nil, false, false),
    ] as [(String?, Bool?, Bool, Bool)])
  func onlyTheCurrentEnrollmentIsAccepted(
    secret: String?, isCertified: Bool?, hasNode: Bool, expected: Bool
  ) {
    var record = HostRecord(host: Self.host, secret: "own", phase: .started, joined: Date())
    record.isCertified = isCertified
    let isAccepted = EnrollmentRules.accepts(
      certificate: secret.map { EnrollmentID(secret: $0) },
      record: isCertified == nil ? nil : record, hasNode: hasNode)
    #expect(isAccepted == expected)
  }

  @Test(arguments: [
    (true, true, false, true), (true, false, false, true), (false, false, false, true),
    (false, true, false, false), (true, true, true, false), (false, false, true, false),
  ])
  func aLostRecordDisownsNoHost(hasRecord: Bool, hasNode: Bool, isMember: Bool, expected: Bool) {
    for known in [EnrollmentID(secret: "own"), nil] {
      let error = EnrollmentRules.rejection(
        known: known, hasRecord: hasRecord, hasNode: hasNode, isMember: isMember)
      #expect(error.code == 403 && error.removed == (expected ? known : nil))
      #expect((error.isDisowned == true) == (error.removed != nil))
    }
  }

  /// The server started at revision 100 and is at 200.
  @Test(arguments: [
    (1, "old", 100, true, false), (1, "old", 101, true, true), (1, "new", 150, true, false),
    (1, "new", 201, true, true), (2, "other", 150, true, false), (1, "old", 150, false, false),
    (2, "other", 201, false, true),
  ])
  func aMarkShowsALostRevision(id: Int, process: String, seen: Int, isAlone: Bool, expected: Bool) {
    let earlier = StoreMark(serverID: id, process: process, revision: UInt64(seen))
    let mark = StoreMark(serverID: 1, process: "new", revision: 200)
    #expect(mark.hasLost(earlier, startRevision: isAlone ? 100 : nil) == expected)
  }
}
