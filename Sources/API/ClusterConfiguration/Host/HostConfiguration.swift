import ChildProcesses
import Foundation
import KubernetesCore

/// The identity and role of one machine in a multi-host cluster, stored in `host.json`.
public struct HostConfiguration: Sendable, Hashable, Codable {
  public struct Ports: Sendable, Hashable, Codable {
    /// The API server, on the host's address.
    public var api: Int = 6443
    /// Raft traffic, on the host's address.
    public var peer: Int = 7101
    /// The local API proxy, on 127.0.0.1.
    public var proxy: Int = 6443
    public var kubelet: Int = 10250

    public init() {}
  }

  /// The name of the host and of its Node.
  public var name: String
  /// The address at which other hosts reach this one, of the cluster's primary IP family.
  public var address: String
  /// The address of the other family in a dual-stack cluster. Optional on a host without a node.
  public var secondaryAddress: String?
  /// The Raft ID of the host's server; nil on a worker.
  public var serverID: Int?
  public var runsNode: Bool
  /// Additional DNS names and IP addresses for the API server's certificate.
  public var alternativeNames: [String]
  public var ports: Ports
  /// Values for the kubelet flags of the same names.
  public var kubeReserved: String?
  public var systemReserved: String?
  public var evictionHard: String?
  public var nodeLabels: [String: String]?
  /// Each as `KEY[=VALUE]:EFFECT`. They apply when the Node is first registered.
  public var nodeTaints: [String]?
  /// The absolute path of a KubeletConfiguration file.
  public var kubeletConfig: String?
  /// The CRI socket of an external runtime, as `unix:///PATH`; nil to run containerd.
  public var containerRuntimeEndpoint: String?
  /// The directory from which the external runtime reads CNI configuration.
  public var cniConfDir: String?

  public init(
    name: String, address: String, serverID: Int? = nil, runsNode: Bool = true,
    alternativeNames: [String] = [], ports: Ports = Ports()
  ) {
    self.name = name
    self.address = address
    self.serverID = serverID
    self.runsNode = runsNode
    self.alternativeNames = alternativeNames
    self.ports = ports
  }

  /// The primary address, then the secondary one.
  public var addresses: [String] { [address] + [secondaryAddress].compactMap { $0 } }

  /// The addresses as `--address` takes them.
  public var addressList: String { addresses.joined(separator: ",") }

  /// Nil if an address is invalid or both have the same family.
  public var ipAddresses: IPAddresses? { IPAddresses(parsing: addressList) }

  public var proxyAddress: HostPort { HostPort(host: "127.0.0.1", port: ports.proxy) }

  /// This host's entry in the server list; nil on a worker.
  public var server: ClusterView.Server? {
    serverID.map {
      .init(id: $0, name: name, address: address, apiPort: ports.api, peerPort: ports.peer)
    }
  }

  /// Returns whether `name` is usable as a Node name and as the `kubernetes.io/hostname` label.
  public static func isValidName(_ name: String) -> Bool {
    name.utf8.count <= 63
      && name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy(DNSLabel.isValid)
  }

  /// Requires the canonical form, because the cluster compares addresses as text.
  private static func isValidAddress(_ text: String) -> Bool {
    guard let address = IPAddress(strict: text), address.description == text else { return false }
    return address.isIPv6
      ? address.isGlobalUnicast || address.isLoopback : (1..<224).contains(address.bytes[0])
  }

  /// Describes the addresses' mismatch with the cluster's IP families; nil if there is none.
  public func familyError(in families: [IPFamily]) -> String? {
    let own = ipAddresses?.families ?? []
    guard own != families, runsNode || own != Array(families.prefix(1)) else { return nil }
    return "the cluster uses \(families.map(\.rawValue).joined(separator: " and ")), but this host "
      + "has \(addressList); give one address per family with --address, and "
      + "upgrade this host if that accepts only IPv4"
  }

  /// Describes the first invalid field; nil if all are valid.
  public var validationError: String? {
    guard Self.isValidName(name) else {
      return "the name \(name.debugDescription) is invalid; use at most 63 lowercase letters, "
        + "digits, hyphens and dots (--name)"
    }
    if let invalid = addresses.first(where: { !Self.isValidAddress($0) }) {
      return "the address \(invalid.debugDescription) is invalid; use a unicast IP address of this "
        + "host; for IPv6, one in canonical form that is not link-local (--address)"
    }
    guard ipAddresses != nil else {
      return "the addresses \(addresses.joined(separator: " and ")) have the same IP family; use "
        + "one IPv4 and one IPv6 address (--address)"
    }
    let invalidName = alternativeNames.first {
      $0.contains(":") ? IPAddress(strict: $0)?.description != $0 : !HostPort.isHost($0)
    }
    if let invalidName {
      return "\(invalidName.debugDescription) is not a DNS name or an IP address (--san)"
    }
    let numbers = [ports.api, ports.peer, ports.proxy, ports.kubelet]
    if let invalid = numbers.first(where: { !(1...65535).contains($0) }) {
      return "the port \(invalid) is invalid; use 1 to 65535"
    }
    if let serverID, !(1...255).contains(serverID) {
      return "the server ID \(serverID) is invalid; expected 1 to 255"
    }
    return nil
  }

  /// Reads `host.json`; nil if the host is not configured.
  ///
  /// - Throws: `HomeError` if the file is unreadable or invalid.
  public static func load(home: TaffrailHome) throws -> HostConfiguration? {
    do {
      guard let host = try JSONFile.read(Self.self, at: home.hostFile) else { return nil }
      if let error = host.validationError { throw HomeError(path: home.hostFile, message: error) }
      return host
    } catch var error as HomeError where access(home.hostFile, R_OK) == 0 {
      error.message += ". If you delete it, `taffrail run`, `init` or `join` rebuilds it"
      throw error
    }
  }
}
