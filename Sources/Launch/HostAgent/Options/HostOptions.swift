import ClusterConfiguration
import Foundation
import KubernetesCore
import Supervision

/// Turns the command line of `init` and `join` into a host's configuration.
public struct HostOptions: Sendable {
  public var common: HostArguments
  var node: NodeArguments

  public init(_ common: HostArguments, _ node: NodeArguments) {
    self.common = common
    self.node = node
  }

  /// The name that a new host gets.
  public var chosenName: String { common.name ?? Machine.current.name.lowercased() }

  /// Whether to start the service and wait for the host to become ready.
  var starts: Bool { !common.noStart }

  /// Returns the lines to print before `host` is configured.
  func notes(for host: HostConfiguration, isRepeated: Bool) throws -> [String] {
    try common.notes(for: host) + node.notes(for: host, isRepeated: isRepeated)
  }

  /// Returns the configuration of a new host.
  ///
  /// - Parameters:
  ///   - families: The cluster's IP families, the primary one first.
  ///   - former: Addresses that are preferred to detected ones.
  /// - Throws: `OperationError` for an invalid value or a default that cannot be determined.
  func resolve(on machine: Machine, families: [IPFamily], former: [String] = []) throws
    -> HostConfiguration
  {
    var host = try applied(
      to: HostConfiguration(name: machine.name.lowercased(), address: ""), on: machine)
    try assignAddresses(to: &host, families: families, former: former, on: machine)
    if node.proxyPort == nil {
      // On 127.0.0.1 the API server and the proxy cannot share a port number.
      host.ports.proxy = host.ports.api &+ (host.address == "127.0.0.1" ? 1 : 0)
    }
    if let error = host.validationError { throw OperationError(error) }
    for address in host.addresses.cluster { try machine.require(address: address) }
    return host
  }

  /// Returns the configuration of an existing host with the options applied.
  ///
  /// - Parameter hasMoved: Whether the host keeps only the addresses that the machine has.
  /// - Throws: `OperationError` if they change its name, role or runtime, or whether it runs a node.
  func updating(
    _ existing: HostConfiguration, isServer: Bool, on machine: Machine, families: [IPFamily],
    hasMoved: Bool = false
  ) throws -> HostConfiguration {
    var host = try applied(to: existing, on: machine)
    let former = existing.addresses.cluster.filter { !hasMoved || machine.hasAddress($0) }
    try assignAddresses(to: &host, families: families, former: former, on: machine)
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
        "this host uses \(existing.node.containerRuntimeEndpoint ?? "its own containerd"), and its "
          + "container runtime cannot change in place; repeat the command without "
          + "--container-runtime-endpoint and --cni-conf-dir")
    }
    if let error = host.validationError { throw OperationError(error) }
    for address in host.addresses.cluster where !former.contains(address) {
      try machine.require(address: address)
    }
    return host
  }

  /// Returns the configuration of a host that lost `host.json`, from the options and from its
  /// remaining files.
  func rebuilding(_ home: TaffrailHome, on machine: Machine, families: [IPFamily]) throws
    -> HostConfiguration
  {
    let id = HostData(home: home).replicaIDs.last
    var options = self
    var former: [String] = []
    if let server = (try? ClusterView.load(home: home))?.servers.first(where: { $0.id == id }) {
      (options.common.name, former) = (common.name ?? server.name, [server.address])
      options.node.apiPort = node.apiPort ?? server.apiPort
      options.node.peerPort = node.peerPort ?? server.peerPort
    }
    var host = try options.resolve(on: machine, families: families, former: former)
    host.serverID = id
    return host
  }

  /// Gives `host` an address of each family: from the options, from `former`, or detected. A host
  /// without a node needs only the primary one.
  private func assignAddresses(
    to host: inout HostConfiguration, families: [IPFamily], former: [String], on machine: Machine
  ) throws {
    let known = try givenAddresses(families: families) + former.compactMap { IPAddress($0) }
    var chosen: [String] = []
    for family in families {
      if let address = known.first(where: { $0.family == family }) {
        chosen.append(address.description)
      } else if chosen.isEmpty || host.runsNode {
        let sibling = chosen.first ?? known.first?.description
        guard
          let address = machine.defaultAddress(
            of: family, beside: sibling, avoiding: host.addresses.external)
        else {
          throw Self.undetected(family, on: machine)
        }
        chosen.append(address)
      }
    }
    (host.addresses.primary, host.addresses.secondary) = (
      chosen.first ?? "", chosen.dropFirst().first
    )
  }

  private func givenAddresses(families: [IPFamily]) throws -> [IPAddress] {
    guard let address = common.address else { return [] }
    guard let given = IPAddresses(parsing: address) else {
      throw OperationError(
        "the address \(address.debugDescription) is invalid; use an IP address of this host, or an "
          + "IPv4 and an IPv6 address separated by a comma (--address)")
    }
    if let extra = given.first(where: { !families.contains($0.family) }) {
      throw OperationError(
        "\(extra) is an \(extra.family) address, but the cluster has no \(extra.family) ranges; "
          + "give an address of its family with --address. \(Self.familiesAdvice)")
    }
    return Array(given)
  }

  private static let familiesAdvice: String =
    "A new cluster gets its IP families from --pod-range and --service-range of `taffrail init`"

  private static func undetected(_ family: IPFamily, on machine: Machine) -> OperationError {
    let candidates = machine.usableAddresses(of: family).map(\.address).joined(separator: ", ")
    return OperationError(
      candidates.isEmpty
        ? "the cluster uses \(family), but this host has no \(family) address that others can "
          + "reach; add one. \(familiesAdvice)"
        : "this host has no default route with a stable \(family) address; give one of "
          + "\(candidates) with --address")
  }

  private func applied(to base: HostConfiguration, on machine: Machine) throws -> HostConfiguration
  {
    try node.applied(to: common.applied(to: base, resolve: machine.resolve))
  }
}
