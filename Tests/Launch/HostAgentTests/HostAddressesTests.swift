import ChildProcesses
import ClusterConfiguration
import Foundation
import HostEnrollment
import TestSupport
import Testing

@testable import HostAgent

struct HostAddressesTests {
  private static let server: HostConfiguration = .init(
    name: "one", address: "192.0.2.1", serverID: 1)

  private static func machine(_ addresses: [String: String]) -> Machine {
    Machine(
      name: "one", addresses: addresses.map { InterfaceAddress(device: $0, address: $1) },
      routes: [],
      hardwareAddresses: ["eth0": "02:01", "eth1": "02:02"],
      resolve: { $0 == "api" ? ["192.0.2.100", "2001:db8::100"] : ["127.0.1.1"] })
  }

  private func apply(_ options: HostOptions, to host: HostConfiguration = server) throws
    -> HostConfiguration
  {
    try options.updating(host, isServer: true, on: Self.machine([:]), families: [.ipv4])
  }

  @Test func aFileOfAnEarlierReleaseStaysAsItIsAndOpensNoListener() throws {
    let text = """
      {"address":"192.0.2.1","alternativeNames":["api","192.0.2.9"],"cniConfDir":"/c",\
      "containerRuntimeEndpoint":"unix:///r","evictionHard":"e","kubeReserved":"k","kubeletConfig":"/k",\
      "name":"one","nodeLabels":{"a":"b"},"nodeTaints":["t:NoSchedule"],\
      "ports":{"api":1,"kubelet":2,"peer":3,"proxy":4},"runsNode":true,"secondaryAddress":"fd00::1",\
      "serverID":1,"systemReserved":"s"}
      """
    let host = try Wire.decode(HostConfiguration.self, from: Array(text.utf8))
    #expect(String(decoding: try Wire.encode(host), as: UTF8.self) == text)
    #expect(host.addresses.additionalListeners == ["192.0.2.9", "fd00::1"])
    #expect(try apply(HostOptions(), to: host).addresses.resolvedNames.isEmpty)
  }

  @Test func aRepeatedCommandKeepsOrRemovesExternalAddresses() throws {
    let host = try apply(
      HostOptions("--node-external-ip=203.0.113.1,2001:DB8::01", "--node-external-ip=203.0.113.1"))
    #expect(host.addresses.external == ["203.0.113.1", "2001:db8::1"])
    #expect(try Wire.decode(HostConfiguration.self, from: Wire.encode(host)) == host)
    #expect(try apply(HostOptions(), to: host) == host)
    #expect(try apply(HostOptions("--node-external-ip=none"), to: host) == Self.server)
  }

  @Test(arguments: [
    "", "api", "0.0.0.0", "::", "127.0.0.2", "169.254.0.9", "fe80::1", "224.0.0.1", "192.0.2.1/24",
    "none,192.0.2.1",
  ])
  func invalidExternalAddresses(text: String) {
    let error = #expect(throws: (any Error).self) {
      try apply(HostOptions("--node-external-ip", text))
    }
    #expect(String(describing: error).contains("is invalid"))
  }

  @Test func theAPIListensWhereANameLeads() throws {
    let options = try HostOptions("--san=api", "--san=local")
    let host = try apply(options)
    #expect(host.addresses.additionalListeners == ["192.0.2.100", "2001:db8::100"])
    #expect(
      try options.notes(for: host, isRepeated: false).map { $0.hasPrefix("warning") } == [
        false, true,
      ])
    #expect(options.common.applied(to: host) { _ in [] } == host)
  }

  @Test(
    arguments: [
      ("eth1", "192.0.2.2", nil),
      ("eth1", "192.0.2.9", "https://192.0.2.1:6443 --address 192.0.2.9"),
      ("eth1", "192.0.2.1", "https://192.0.2.2:6443 --address 192.0.2.1"),
      ("wg0", "192.0.2.9", "https://192.0.2.1:6443 --address 192.0.2.9"),
      ("wg0", nil, "https://192.0.2.1:6443 --address ADDRESS"),
    ] as [(String, String?, String?)])
  func theCommandHasTheAddressOfTheSameDevice(device: String, address: String?, expected: String?) {
    let host = HostConfiguration(name: "two", address: "192.0.2.2")
    var addresses = ["eth0": "203.0.113.2", device: host.address]
    let record = MachineRecord(of: Self.machine(addresses), host: host)
    addresses[device] = address
    let change = AddressChange(
      of: host, servers: [Self.server].compactMap(\.server), record: record,
      on: Self.machine(addresses))
    #expect(change?.command == expected.map { "taffrail join \($0)" })
  }

  /// The worker two repeats its join. Numbers are the last bytes of addresses.
  @Test(
    arguments: [
      (9, 9, nil, false, "displaces []"), (2, 8, nil, false, "displaces []"),
      (9, 2, nil, false, "does not come from"), (9, 2, nil, true, "displaces []"),
      (3, 3, nil, false, #"displaces ["three"]"#), (3, 2, nil, true, "duplicate address"),
      (1, 1, nil, true, "knows the server one"), (100, 100, nil, true, "duplicate address"),
      (2, 2, "192.0.2.100", false, "--token is required"),
      (2, 2, "192.0.2.100", true, "displaces []"),
      (2, 2, "192.0.2.1", true, "duplicate address"), (2, 2, "10.96.0.1", true, "cluster's range"),
    ] as [(Int, Int, String?, Bool, String)])
  func admission(address: Int, source: Int, external: String?, hasToken: Bool, expected: String)
    throws
  {
    let directory = try TemporaryDirectory()
    try AtomicFile.createFolder(directory.home.pkiFolder)
    var hosts = [
      Self.server, .init(name: "two", address: "192.0.2.2"),
      .init(name: "three", address: "192.0.2.3"),
    ]
    hosts[0].addresses.external = ["192.0.2.100"]
    var policy = JoinPolicy(
      configuration: try HostFiles(
        host: hosts[0], view: .init(settings: "", servers: []), home: directory.home),
      records: hosts.map {
        HostRecord(
          host: $0, secret: String(repeating: $0.name, count: 32), phase: .started, joined: Date())
      },
      nodes: Set(hosts.map(\.name)), members: [1], directory: ServerDirectory(object: nil),
      now: Date())
    policy.clientAddress = "192.0.2.\(source)"
    hosts[1].addresses = HostAddresses(
      primary: "192.0.2.\(address)", external: [external].compactMap { $0 })
    let request = JoinRequest(
      token: hasToken ? JoinToken(pin: "") : nil, hostSecret: String(repeating: "two", count: 32),
      host: hosts[1], isServer: false, routes: [],
      keys: try NodeCredentials(host: hosts[1], home: directory.home).ensureKeys())
    let outcome: String
    do { outcome = "displaces \(try policy.admit(request).displaced.map(\.host.name))" } catch {
      outcome = error.message
    }
    #expect(outcome.contains(expected))
  }
}
