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
  /// The IPv4 address at which other hosts reach this one.
  public var address: String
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

  /// Describes the first invalid field; nil if all are valid.
  public var validationError: String? {
    guard Self.isValidName(name) else {
      return "the name \(name.debugDescription) is invalid; use at most 63 lowercase letters, "
        + "digits, hyphens and dots (--name)"
    }
    guard let first = IPAddress(ipv4: address)?.bytes.first, (1..<224).contains(first) else {
      return "the address \(address.debugDescription) is invalid; use a unicast IPv4 address of "
        + "this host (--address)"
    }
    if let invalid = alternativeNames.first(where: { !HostPort.isHost($0) }) {
      return "\(invalid.debugDescription) is not a DNS name or an IPv4 address (--san)"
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
