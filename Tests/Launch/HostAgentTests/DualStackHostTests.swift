import ChildProcesses
import ClusterConfiguration
import Foundation
import HostEnrollment
import KubernetesCore
import TestSupport
import Testing

@testable import HostAgent
@testable import Supervision

struct DualStackHostTests {
  private static let settings: String = """
    podRange: 10.244.0.0/16,fd00:10:244::/56
    serviceRange: 10.96.0.0/16,fd00:10:96::/112
    """

  private static let addressTable: String = """
    00000000000000000000000000000001 01 80 10 80       lo
    fe800000000000000000000000000011 02 40 20 80     eth0
    20010db8000a00000000000000000002 02 40 00 01     eth0
    20010db8000a00000000000000000003 02 40 00 c0     eth0
    20010db8000a00000000000000000004 02 40 00 a0     eth0
    20010db8000a00000000000000000005 02 40 00 00     eth0
    fd000000000000000000000000000011 02 40 00 80     eth0
    20010db8000a00000000000000000011 02 40 00 80     eth0
    20010db8000b00000000000000000011 03 40 00 80     eth1
    """

  private static let zero: String = String(repeating: "0", count: 32)
  private static let routeTable: String = """
    20010db8000a00000000000000000000 40 \(zero) 00 \(zero) 00000100 1 0 00000001 eth0
    fe800000000000000000000000000000 40 \(zero) 00 \(zero) 00000100 1 0 00000001 eth0
    \(zero) 00 \(zero) 00 fe800000000000000000000000000001 00000400 1 0 00000003 eth0
    20010db8000a00000000000000000011 80 \(zero) 00 \(zero) 00000000 2 0 80200001 eth0
    ff000000000000000000000000000000 08 \(zero) 00 \(zero) 00000100 1 0 00000001 eth0
    \(zero) 00 \(zero) 00 \(zero) ffffffff 1 0 00200200 lo
    """

  private static let machine: Machine = Machine(
    name: "one",
    addresses: [
      InterfaceAddress(device: "eth0", address: "192.0.2.11"),
      InterfaceAddress(device: "eth1", address: "198.51.100.11"),
    ] + InterfaceAddress.parse(ipv6Table: addressTable),
    routes: [HostRoute(destination: "0.0.0.0/0", device: "eth0", gateway: "192.0.2.1")]
      + HostRoute.parse(ipv6Table: routeTable))

  private static func host(_ name: String, _ addresses: String, id: Int? = nil)
    -> HostConfiguration
  {
    let parts = addresses.components(separatedBy: ",")
    var host = HostConfiguration(name: name, address: parts[0], serverID: id)
    host.addresses.secondary = parts.dropFirst().first
    return host
  }

  @Test func theKernelsIPv6TablesAreRead() {
    #expect(
      InterfaceAddress.parse(ipv6Table: Self.addressTable).filter(\.isStable).map(\.address)
        == ["::1", "2001:db8:a::11", "2001:db8:b::11", "fd00::11", "2001:db8:a::5"])
    #expect(
      HostRoute.parse(ipv6Table: Self.routeTable) == [
        HostRoute(destination: "2001:db8:a::/64", device: "eth0"),
        HostRoute(destination: "::/0", device: "eth0", gateway: "fe80::1"),
      ])
  }

  @Test(
    arguments: [
      ([.ipv4], nil, "=192.0.2.11."), ([.ipv6], nil, "=2001:db8:a::11."),
      ([.ipv4, .ipv6], nil, "=192.0.2.11,2001:db8:a::11."),
      ([.ipv6, .ipv4], nil, "=2001:db8:a::11,192.0.2.11."),
      ([.ipv4, .ipv6], "198.51.100.11", "=198.51.100.11,2001:db8:b::11."),
      ([.ipv4, .ipv6], "2001:db8:b::11", "=198.51.100.11,2001:db8:b::11."),
      ([.ipv4, .ipv6], "FD00:0::11,192.0.2.11", "=192.0.2.11,fd00::11."),
      ([.ipv4], "fd00::11", "no IPv6 ranges"), ([.ipv6], "fd00::12", "not an address of this"),
      ([.ipv6], "fe80::11", "link-local"), ([.ipv6], "::ffff:192.0.2.11", "is invalid"),
      ([.ipv4], "192.0.2.11,198.51.100.11", "is invalid"), ([.ipv4], "", "is invalid"),
    ] as [([IPFamily], String?, String)])
  func aHostGetsOneAddressPerFamily(families: [IPFamily], address: String?, expected: String) throws
  {
    var options = try HostOptions()
    options.common.address = address
    let outcome: String
    do {
      outcome =
        "=\(try options.resolve(on: Self.machine, families: families).addresses.clusterList)."
    } catch { outcome = "\(error)" }
    #expect(outcome.contains(expected), "\(outcome)")
  }

  @Test func onlyANodeNeedsTheSecondaryFamily() throws {
    var (machine, options) = (Self.machine, try HostOptions())
    machine.addresses.removeAll { $0.address.contains(":") }
    let error = #expect(throws: OperationError.self) {
      try options.resolve(on: machine, families: [.ipv4, .ipv6])
    }
    #expect(String(describing: error).contains("this host has no IPv6 address"))
    options.common.noNode = true
    let host = try options.resolve(on: machine, families: [.ipv4, .ipv6])
    #expect(
      host.addresses.cluster == ["192.0.2.11"] && host.familyError(in: [.ipv4, .ipv6]) == nil)
  }

  @Test func oneAddressChangesAndNamesBecomeCanonical() throws {
    var options = try HostOptions()
    (options.common.address, options.common.san) = ("fd00::11", ["[FD00::0A]", "FD00::B", "api"])
    let host = try options.updating(
      Self.host("one", "198.51.100.11,2001:db8:b::11", id: 1), isServer: true, on: Self.machine,
      families: [.ipv4, .ipv6])
    #expect(host.addresses.clusterList == "198.51.100.11,fd00::11")
    #expect(host.addresses.alternativeNames == ["fd00::a", "fd00::b", "api"])
  }

  @Test(arguments: [
    ("192.0.2.2,2001:db8::2", "", "admitted"), ("192.0.2.2,2001:db8::2", "fc00::/7", "admitted"),
    ("192.0.2.2", "", "uses IPv4 and IPv6"), ("2001:db8::2,192.0.2.2", "", "uses IPv4 and IPv6"),
    ("192.0.2.2,2001:db8::1", "", "duplicate address"),
    ("192.0.2.2,2001:db8::100", "", "duplicate address"),
    ("192.0.2.2,2001:DB8::100", "", "canonical"), ("192.0.2.2,::1", "", "cannot reach"),
    ("192.0.2.2,192.0.2.3", "", "same IP family"),
    ("192.0.2.2,fd00:10:96::1", "", "overlaps this host's address"),
    ("192.0.2.2,2001:db8::2", "fd00:10:244:7::/64", "overlaps this host's route"),
  ])
  func aJoinIsCheckedInBothFamilies(addresses: String, route: String, expected: String) throws {
    let directory = try TemporaryDirectory()
    var first = Self.host("one", "192.0.2.1,2001:db8::1", id: 1)
    first.addresses.alternativeNames = ["2001:db8::100"]
    try AtomicFile.createFolder(directory.home.pkiFolder)
    let policy = JoinPolicy(
      configuration: try HostFiles(
        host: first, view: .init(settings: Self.settings, servers: []), home: directory.home),
      records: [HostRecord(host: first, secret: "one", phase: .started, joined: Date())],
      nodes: ["one"], members: [1], directory: ServerDirectory(object: nil), now: Date())
    let request = JoinRequest(
      token: JoinToken(pin: String(repeating: "a", count: 64)),
      hostSecret: String(repeating: "s", count: 64), host: Self.host("two", addresses),
      isServer: false, routes: [HostRoute(destination: route, device: "eth0")],
      keys: try NodeCredentials(host: first, home: directory.home).ensureKeys())
    var outcome = "admitted"
    do { _ = try policy.admit(request) } catch { outcome = error.message }
    #expect(outcome.contains(expected), "\(outcome)")
  }

  @Test func aStoredHostFileHasAnOptionalSecondaryAddress() throws {
    let sample = """
      {"address":"192.0.2.1","alternativeNames":[],"name":"one",\
      "ports":{"api":6443,"kubelet":10250,"peer":7101,"proxy":6443},"runsNode":true
      """
    let suffixes = ["192.0.2.1": "}", "192.0.2.1,fd00::1": #","secondaryAddress":"fd00::1"}"#]
    for (addresses, suffix) in suffixes {
      let (host, stored) = (Self.host("one", addresses), Array((sample + suffix).utf8))
      #expect(try Wire.decode(HostConfiguration.self, from: stored) == host)
      #expect(try Wire.encode(host) == stored)
    }
  }

  @Test func aServerAnnouncesItsNetwork() throws {
    let configuration = try ClusterSettings.parse(
      settings: Self.settings + "\nnetworkEncryption: wireguard", path: "")
    let sample = #"{"families":["IPv4","IPv6"],"usesBuiltInNetwork":true,"usesWireGuard":true}"#
    let decoded = try Wire.decode(NetworkRequirements.self, from: Array(sample.utf8))
    #expect(decoded == NetworkRequirements(configuration))
    #expect(decoded.families == [.ipv4, .ipv6])
  }

  @Test func prerequisitesFollowTheNetworkSettings() throws {
    for (settings, count) in [("", 3), (Self.settings, 4), ("disable: [network]", 0)] {
      let network = NetworkRequirements(try .parse(settings: settings, path: ""))
      let plugins = Preflight.plugins(for: network)
      let missing = NodeRequirements.missing(capabilities: .max, plugins: plugins) {
        !$0.contains("/cni/")
      }
      #expect(missing.count == count, "\(missing)")
    }
    #expect(NodeRequirements.missingForWireGuard(hasModule: true) { $0.hasSuffix("/wg") }.isEmpty)
    let missing = NodeRequirements.missingForWireGuard(hasModule: false) { _ in false }
    #expect(NodeRequirements.advice(missing).hasSuffix("install wireguard-go wireguard-tools"))
  }

  @Test func onlyAMissingPluginOfADisabledNetworkEndsTheWait() {
    var status = HostResponse(view: ClusterView(settings: "", servers: []), member: nil)
    var network = NetworkSettings()
    status.nodeNotReady = "NetworkReady is false: NetworkPluginNotReady: cni plugin not initialized"
    #expect(PendingAddOn.all(in: status, network: network).isEmpty)
    network.disabled = [.network]
    #expect(PendingAddOn.all(in: status, network: network) == [.networkPlugin])
    (status.nodeNotReady, status.nodeAwaitsCloudProvider) = ("the runtime is not responding", true)
    #expect(PendingAddOn.all(in: status, network: network) == [.cloudController])
  }
}
