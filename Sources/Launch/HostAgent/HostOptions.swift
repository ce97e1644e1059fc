import ClusterConfiguration
import Foundation
import HostEnrollment
import Supervision

/// The host's part of the command line of `init` and `join`. Nil selects the default.
public struct HostOptions: Sendable {
  public var name: String?
  public var address: String?
  public var runsNode: Bool = true
  public var alternativeNames: [String] = []
  public var apiPort: Int?
  public var peerPort: Int?
  public var proxyPort: Int?
  public var kubeletPort: Int?
  public var node: NodeOptions = NodeOptions()
  /// Whether to start the service and wait for the host to become ready.
  public var starts: Bool = true

  public init() {}

  /// Returns the configuration of a new host.
  ///
  /// - Throws: `OperationError` for an invalid value or a default that cannot be determined.
  func resolve(on machine: Machine) throws -> HostConfiguration {
    guard let address = address ?? machine.defaultAddress else {
      throw OperationError("this host has no default route; give its IPv4 address with --address")
    }
    var host = try applied(to: HostConfiguration(name: machine.name.lowercased(), address: address))
    if proxyPort == nil {
      // On 127.0.0.1 the API server and the proxy cannot share a port number.
      host.ports.proxy = host.ports.api &+ (address == "127.0.0.1" ? 1 : 0)
    }
    if let error = host.validationError { throw OperationError(error) }
    try machine.require(address: address)
    return host
  }

  /// Returns the configuration of an existing host with the options applied.
  ///
  /// - Throws: `OperationError` if they change its name, role or runtime, or whether it runs a node.
  func updating(_ existing: HostConfiguration, isServer: Bool, on machine: Machine) throws
    -> HostConfiguration
  {
    let host = try applied(to: existing)
    guard (existing.serverID != nil) == isServer, host.name == existing.name,
      host.runsNode == existing.runsNode
    else {
      throw OperationError(
        "this host is already the \(existing.serverID == nil ? "worker" : "server") \(existing.name)"
          + "\(existing.runsNode ? "" : ", without a node"); its name and role cannot change in "
          + "place, so repeat the command with those")
    }
    guard try host.externalRuntime() == existing.externalRuntime() else {
      throw OperationError(
        "this host uses \(existing.containerRuntimeEndpoint ?? "its own containerd"), and its "
          + "container runtime cannot change in place; repeat the command without "
          + "--container-runtime-endpoint and --cni-conf-dir")
    }
    if let error = host.validationError { throw OperationError(error) }
    if host.address != existing.address { try machine.require(address: host.address) }
    return host
  }

  /// Returns the configuration of a host that lost `host.json`, from the options and from its
  /// remaining files.
  func rebuilding(_ home: TaffrailHome, on machine: Machine) throws -> HostConfiguration {
    let id = HostData(home: home).replicaIDs.last
    var options = self
    if let server = (try? ClusterView.load(home: home))?.servers.first(where: { $0.id == id }) {
      (options.name, options.address) = (name ?? server.name, address ?? server.address)
      (options.apiPort, options.peerPort) = (apiPort ?? server.apiPort, peerPort ?? server.peerPort)
    }
    var host = try options.resolve(on: machine)
    host.serverID = id
    return host
  }

  private func applied(to base: HostConfiguration) throws -> HostConfiguration {
    var host = base
    host.name = name ?? host.name
    host.address = address ?? host.address
    if !runsNode { host.runsNode = false }
    if !alternativeNames.isEmpty { host.alternativeNames = alternativeNames }
    host.ports.api = apiPort ?? host.ports.api
    host.ports.peer = peerPort ?? host.ports.peer
    host.ports.proxy = proxyPort ?? host.ports.proxy
    host.ports.kubelet = kubeletPort ?? host.ports.kubelet
    return try node.applied(to: host)
  }
}

/// The name and network of a machine.
struct Machine: Sendable {
  var name: String
  var addresses: [InterfaceAddress]
  var routes: [HostRoute]

  static var current: Machine {
    func read(_ path: String) -> String {
      (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
    }
    return Machine(
      name: read("/proc/sys/kernel/hostname").trimmingCharacters(in: .newlines),
      addresses: InterfaceAddress.all(), routes: HostRoute.parse(table: read("/proc/net/route")))
  }

  /// The address of the default route's device, preferably in the gateway's subnet.
  var defaultAddress: String? {
    guard let route = routes.first(where: \.isDefault) else { return nil }
    let candidates = addresses.filter { $0.device == route.device }.map(\.address)
    let subnet = routes.first { $0.gateway == nil && $0.covers(route.gateway ?? "") }
    return candidates.first { subnet?.covers($0) == true } ?? candidates.first
  }

  func hasAddress(_ address: String) -> Bool {
    address.hasPrefix("127.") || addresses.contains { $0.address == address }
  }

  func require(address: String) throws {
    guard !hasAddress(address) else { return }
    let known = addresses.map(\.address).joined(separator: ", ")
    throw OperationError(
      "\(address) is not an address of this host; give one of \(known) with --address")
  }
}
