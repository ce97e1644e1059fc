import ChildProcesses

/// A host's `host.json`, and its view of the cluster from `cluster.json`.
public struct HostFiles: ClusterDescription {
  public let host: HostConfiguration
  public let view: ClusterView
  public let home: TaffrailHome
  public var cluster: ClusterSettings

  /// - Throws: `ConfigurationError` if the view's settings are invalid.
  public init(host: HostConfiguration, view: ClusterView, home: TaffrailHome) throws {
    cluster = try .parse(settings: view.settings, path: "\(home.clusterViewFile) (settings)")
    self.host = host
    self.view = view
    self.home = home
  }

  /// Reads the files.
  ///
  /// - Throws: `HomeError` if the host is not configured or its files are invalid.
  public init(home: TaffrailHome) throws {
    guard let host = try HostConfiguration.load(home: home) else {
      throw HomeError(
        path: home.path,
        message: "this host is not part of a cluster; run `taffrail init` or `taffrail join` first")
    }
    try self.init(host: host, view: ClusterView.load(home: home), home: home)
  }

  public var path: String { home.hostFile }

  public var servers: [ClusterConfiguration.Server] {
    view.servers(including: host).map {
      .init(id: $0.id, peerAddress: $0.peerAddress, apiAddress: $0.apiAddress)
    }
  }

  public var localServerIDs: [Int] { host.serverID.map { [$0] } ?? [] }

  public func home(environment: [String: String]) -> TaffrailHome { home }

  public func serverSpec(id: Int, home: TaffrailHome) throws -> ServerSpec {
    var spec = try ServerSpec(id: id, in: self, home: home)
    spec.floatingAddresses = host.addresses.additionalListeners
    spec.tunnelsToPods = !host.runsNode
    spec.allocatesPodRanges = true
    // A cluster-wide setting must not keep a host that lacks the file from starting.
    spec.requiresSettingFiles = false
    spec.enrollment = self
    return spec
  }
}
