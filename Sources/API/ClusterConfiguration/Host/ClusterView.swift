import ChildProcesses

/// The cluster-wide facts that a host needs before it can read the log, cached in `cluster.json`.
public struct ClusterView: Sendable, Hashable, Codable {
  public struct Server: Sendable, Hashable, Codable {
    /// The Raft ID.
    public var id: Int
    /// The name of the server's host.
    public var name: String
    public var address: String
    public var apiPort: Int
    public var peerPort: Int

    public init(id: Int, name: String, address: String, apiPort: Int, peerPort: Int) {
      self.id = id
      self.name = name
      self.address = address
      self.apiPort = apiPort
      self.peerPort = peerPort
    }

    public var apiAddress: HostPort { HostPort(host: address, port: apiPort) }
    public var peerAddress: HostPort { HostPort(host: address, port: peerPort) }
  }

  /// The cluster-wide keys of `cluster.conf`, as YAML.
  public var settings: String
  /// The voters and learners, ordered by ID.
  public var servers: [Server]
  /// Nil in a view that an earlier build produced.
  public var cluster: ClusterIdentity?
  /// The newest place that the host has seen. Nil on etcd, and from an earlier build.
  public var history: HistoryMark?

  public init(settings: String, servers: [Server], cluster: ClusterIdentity? = nil) {
    self.settings = settings
    self.servers = servers
    self.cluster = cluster
  }

  /// Returns the servers including that of `host`, which may not be a member yet.
  public func servers(including host: HostConfiguration) -> [Server] {
    guard let own = host.server else { return servers }
    return (servers.filter { $0.id != own.id } + [own]).sorted { $0.id < $1.id }
  }

  /// Reads `cluster.json`.
  ///
  /// - Throws: `HomeError` if it is missing or invalid.
  public static func load(home: TaffrailHome) throws -> ClusterView {
    guard let view = try? JSONFile.read(Self.self, at: home.clusterViewFile), !view.servers.isEmpty
    else {
      throw HomeError(
        path: home.clusterViewFile,
        message: "is missing or corrupt; restart the service, which rebuilds it, or repeat "
          + "`taffrail join`")
    }
    return view
  }
}
