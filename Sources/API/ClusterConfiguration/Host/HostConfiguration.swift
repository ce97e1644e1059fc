import ChildProcesses
import Foundation
import KubernetesCore

/// The identity and role of one machine in a multi-host cluster, stored in `host.json`.
public struct HostConfiguration: Sendable, Hashable {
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

  /// The options of the kubelet and the container runtime.
  public struct Node: Sendable, Hashable, Codable {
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
  }

  /// The name of the host and of its Node.
  public var name: String
  public var addresses: HostAddresses
  /// The Raft ID of the host's server; nil on a worker.
  public var serverID: Int?
  public var runsNode: Bool
  public var ports: Ports
  public var node: Node = Node()

  public init(
    name: String, address: String, serverID: Int? = nil, runsNode: Bool = true,
    alternativeNames: [String] = [], ports: Ports = Ports()
  ) {
    self.name = name
    addresses = HostAddresses(primary: address, alternativeNames: alternativeNames)
    self.serverID = serverID
    self.runsNode = runsNode
    self.ports = ports
  }

  /// The address of the API server, Raft and the kubelet.
  public var address: String { addresses.primary }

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

  /// Describes the addresses' mismatch with the cluster's IP families; nil if there is none.
  public func familyError(in families: [IPFamily]) -> String? {
    let own = addresses.clusterIPs?.families ?? []
    guard own != families, runsNode || own != Array(families.prefix(1)) else { return nil }
    return "the cluster uses \(families.map(\.rawValue).joined(separator: " and ")), but this host "
      + "has \(addresses.clusterList); give one address per family with --address, and "
      + "upgrade this host if that accepts only IPv4"
  }

  /// Describes the first invalid field; nil if all are valid.
  public var validationError: String? {
    guard Self.isValidName(name) else {
      return "the name \(name.debugDescription) is invalid; use at most 63 lowercase letters, "
        + "digits, hyphens and dots (--name)"
    }
    if let error = addresses.validationError { return error }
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

// The keys of `addresses` and `node` are stored at the top level.
extension HostConfiguration: Codable {
  private enum CodingKeys: String, CodingKey { case name, serverID, runsNode, ports }

  public init(from decoder: any Decoder) throws {
    let keys = try decoder.container(keyedBy: CodingKeys.self)
    name = try keys.decode(String.self, forKey: .name)
    addresses = try HostAddresses(from: decoder)
    serverID = try keys.decodeIfPresent(Int.self, forKey: .serverID)
    runsNode = try keys.decode(Bool.self, forKey: .runsNode)
    ports = try keys.decode(Ports.self, forKey: .ports)
    node = try Node(from: decoder)
  }

  public func encode(to encoder: any Encoder) throws {
    var keys = encoder.container(keyedBy: CodingKeys.self)
    try keys.encode(name, forKey: .name)
    try keys.encodeIfPresent(serverID, forKey: .serverID)
    try keys.encode(runsNode, forKey: .runsNode)
    try keys.encode(ports, forKey: .ports)
    try addresses.encode(to: encoder)
    try node.encode(to: encoder)
  }
}
