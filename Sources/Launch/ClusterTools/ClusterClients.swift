import ChildProcesses
import ClusterConfiguration
import ClusterMessages
import ClusterReader
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization

/// The clients of a cluster: one for the kubeconfig's address, and a connection to each server.
///
/// With a `cluster.conf`, the servers are those in the file. Otherwise they are the members that
/// the servers report, and each call of `status` updates them.
public final class ClusterClients: Sendable {
  public let endpoint: HTTPSClient
  /// The configuration and data directory, if they are on this machine.
  let local: (configuration: any ClusterDescription, home: TaffrailHome)?
  let source: ClusterStatus.Source
  let userAgent: String
  private let connections: Mutex<[Int: ServerConnection]> = Mutex([:])

  /// The cluster's name, or its address if only a kubeconfig is known.
  public var name: String { local?.configuration.name ?? endpoint.configuration.server }

  /// Ordered by ID.
  public var servers: [ServerConnection] {
    connections.withLock { $0.values.sorted { $0.id < $1.id } }
  }

  /// - Throws: `HomeError` or `KubeConfigurationError` if the data directory has no usable kubeconfig.
  public convenience init(
    configuration: any ClusterDescription, home: TaffrailHome, userAgent: String
  ) throws {
    guard home.exists else {
      throw HomeError(path: home.path, message: "contains no cluster; start one with `taffrail up`")
    }
    try self.init(
      try KubeConfiguration.load(path: home.kubeconfig), local: (configuration, home),
      source: configuration is HostFiles ? .host : .file, userAgent: userAgent)
    for server in configuration.servers { try connect(server.id, at: server.apiAddress) }
  }

  /// Discovers the servers through the one that `kubeconfig` names.
  ///
  /// - Throws: If that server is unreachable, denies the request or is not Taffrail.
  public convenience init(kubeconfig: KubeConfiguration, userAgent: String) async throws {
    try self.init(kubeconfig, local: nil, source: .kubeconfig, userAgent: userAgent)
    let response: ServerStatus
    do { response = ServerStatus(try await endpoint.read(path: ServerRoute.status.path)) } catch {
      let foreign = await ClusterAccessError(unlessTaffrail: endpoint)
      shutDown()
      throw foreign ?? ClusterAccessError(error, server: kubeconfig.server)
    }
    var members = Self.members(in: response)
    if let id = response.id.map({ Int($0) }), members[id, default: nil] == nil {
      // A standalone server or an older build, which reports no addresses.
      members[id] = kubeconfig.address
    }
    for (id, address) in members { try connect(id, at: address) }
  }

  private init(
    _ kubeconfig: KubeConfiguration, local: (any ClusterDescription, TaffrailHome)?,
    source: ClusterStatus.Source, userAgent: String
  ) throws {
    self.local = local
    self.source = source
    self.userAgent = userAgent
    endpoint = try HTTPSClient(configuration: kubeconfig, options: .patient(userAgent: userAgent))
  }

  public func status() async -> ClusterStatus {
    var status = ClusterStatus(replicas: await Self.replicas(of: servers), source: source)
    if source != .file {
      await followMembership(&status)
    } else if let local {
      for (position, replica) in status.replicas.enumerated() {
        status.replicas[position].peerAddress =
          local.configuration.server(id: replica.id)?.peerAddress.description
        let log = local.home.logFile("server-\(replica.id)")
        if let failure = replica.failure, FileManager.default.fileExists(atPath: log) {
          status.replicas[position].failure = "\(failure); its log is \(log)"
        }
      }
      status.addUnnamedMembers()
    }
    if let local, status.certificates.isEmpty {
      status.localCertificates = local.configuration.pki(in: local.home).certificates.expiries()
        .map(\.status)
    }
    return status
  }

  /// Returns the IDs of a host's servers at whose addresses another cluster responds.
  public func foreignServers() async -> [Int] {
    guard source == .host else { return [] }
    return await Self.replicas(of: servers).filter { $0.foreignEpoch != nil }.map(\.id)
  }

  /// Returns the status of the server that `client` connects to.
  public static func replica(id: Int, address: String, client: HTTPSClient) async
    -> ClusterStatus.Replica
  {
    await ServerConnection(id: id, address: HostPort(address), direct: client, relay: nil).status()
  }

  public func shutDown() {
    endpoint.shutDown()
    for server in servers { server.direct?.shutDown() }
  }

  /// Adds the members that the most current response names, and drops removed servers.
  private func followMembership(_ status: inout ClusterStatus) async {
    let furthest = status.replicas.max { $0.answer?.applied ?? -1 < $1.answer?.applied ?? -1 }
    guard let response = (status.leader ?? furthest)?.answer else { return }
    let members = Self.members(in: response)
    let known = connections.withLock { $0 }
    let added = members.filter { id, address in
      known[id] == nil || (address != nil && known[id]?.address != address)
    }.compactMap { try? connect($0.key, at: $0.value) }
    let removed =
      status.leader == nil || members.isEmpty
      ? [] : known.keys.filter { !members.keys.contains($0) }
    for id in removed { connections.withLock { $0.removeValue(forKey: id) }?.direct?.shutDown() }
    let outdated = removed + added.map(\.id)
    status.replicas.removeAll { outdated.contains($0.id) }
    status.replicas += await Self.replicas(of: added, known: status.replicas)
    status.replicas.sort { $0.id < $1.id }
  }

  @discardableResult
  private func connect(_ id: Int, at address: HostPort?) throws -> ServerConnection {
    let kubeconfig = endpoint.configuration
    var direct: HTTPSClient?
    // Credentials go to a reported address only if its certificate is verified.
    if let address,
      address == kubeconfig.address || (kubeconfig.usesTLS && !kubeconfig.skipsVerification)
    {
      direct = try HTTPSClient(
        configuration: kubeconfig.connecting(to: address), options: .patient(userAgent: userAgent))
    }
    let own = source == .host ? try? local?.home.clusterIdentifier() : nil
    let connection = ServerConnection(
      id: id, address: address, direct: direct, relay: source == .kubeconfig ? endpoint : nil,
      clusterID: own.map { ClusterIdentity(id: $0).id })
    connections.withLock { $0.updateValue(connection, forKey: id) }?.direct?.shutDown()
    return connection
  }

  /// Returns the API address of each member in a `/taffrail/status` response.
  private static func members(in response: ServerStatus) -> [Int: HostPort?] {
    let members = (response.members ?? []).compactMap { member in
      member.id.map {
        (Int($0), member.apiAddress.flatMap { HostPort($0) })
      }
    }
    return Dictionary(members) { first, _ in first }
  }
}

/// A failed request to one of Taffrail's own routes, with the next step.
public struct ClusterAccessError: Error, CustomStringConvertible {
  public var description: String

  public init(_ description: String) { self.description = description }

  /// Returns nil unless the server reports another distribution's version.
  init?(unlessTaffrail client: HTTPSClient) async {
    guard let version = try? await client.version(), !version.isTaffrail else { return nil }
    description =
      "\(client.address) runs Kubernetes 1.\(version.minor), not Taffrail. `taffrail check`, "
      + "`plan` and `fork` work on it, and `taffrail import` copies it into a backup"
  }

  init(_ error: any Error, server: String) {
    guard let status = error as? APIStatus else {
      description = "\(server): \(error)"
      return
    }
    let advice =
      switch status.code {
      case 401, 403: "; use an administrator's kubeconfig with a client certificate or token"
      case 404: "; check that the kubeconfig names a Taffrail cluster, and upgrade its servers"
      case 503, 504: "; check that the cluster is running, or name another server in the kubeconfig"
      default: ""
      }
    description = "\(server): \(status.message.trimmingCharacters(in: .newlines))\(advice)"
  }
}
