import ChildProcesses
import Yams

extension ClusterConfiguration {
  /// Keys of `cluster.conf` that describe a single machine and are invalid in cluster settings.
  private static let localKeys: Set<String> = [
    "dataFolder", "servers", "endpointAddress", "nodeNetwork", "nodes", "hollowNodes",
  ]

  /// Values for the keys that `cluster.conf` requires. The local ones are placeholders.
  private static let settingsDefaults: String = """
    name: taffrail
    podRange: 10.244.0.0/16
    serviceRange: 10.96.0.0/16
    servers: [{id: 1, peerAddress: "127.0.0.1:1", apiAddress: "127.0.0.1:2"}]
    endpointAddress: 127.0.0.1:3
    nodeNetwork: 240.0.0.0/24
    """

  /// Parses cluster settings: the cluster-wide keys of `cluster.conf`, all optional. The servers
  /// and addresses of the result are placeholders.
  ///
  /// - Parameter path: Names the source in error messages.
  /// - Throws: `ConfigurationError` with every error found.
  public static func parse(settings: String, path: String) throws -> ClusterConfiguration {
    var local: [ConfigurationError.Problem] = []
    let result = Result {
      try parse(yaml: settings, path: path, defaults: .hostDefaults, hasNodeNetwork: false) {
        root in
        guard var mapping = (root ?? Yams.Node([(Yams.Node, Yams.Node)]())).mapping else {
          return root
        }
        for key in mapping.keys where localKeys.contains(key.string ?? "") {
          local.append(
            .init(
              line: key.mark?.line ?? 0, key: key.string ?? "",
              message: "applies only to `taffrail up`; remove it from the cluster settings"))
        }
        for (key, value) in try Yams.compose(yaml: settingsDefaults)?.mapping ?? [:]
        where mapping[key] == nil {
          mapping[key] = value
        }
        return .mapping(mapping)
      }
    }
    guard local.isEmpty else { throw ConfigurationError(path: path, problems: local) }
    return try result.get()
  }

  /// Returns the cluster settings as YAML, with the ranges that `init` was given as flags.
  ///
  /// - Throws: `ConfigurationError` if a range is invalid or the two overlap.
  public func settingsText(podRange: String? = nil, serviceRange: String? = nil) throws -> String {
    let text = """
      name: \(name.debugDescription)
      # The two ranges cannot change after `taffrail init`.
      podRange: \((podRange ?? "\(podRanges)").debugDescription)
      serviceRange: \((serviceRange ?? "\(serviceRanges)").debugDescription)

      \(settings.yaml)
      """
    do {
      _ = try Self.parse(settings: text, path: "the cluster settings")
    } catch var error as ConfigurationError {
      // The user did not write this text, so its line numbers would mislead.
      for index in error.problems.indices { error.problems[index].line = 0 }
      throw error
    }
    return text
  }

  /// Builds the configuration of `host` from its view of the cluster.
  ///
  /// - Throws: `ConfigurationError` if the view's settings are invalid.
  public init(host: HostConfiguration, view: ClusterView, home: TaffrailHome) throws {
    self = try Self.parse(settings: view.settings, path: "\(home.clusterViewFile) (settings)")
    self.host = host
    path = home.hostFile
    dataFolder = home.path
    endpointAddress = host.proxyAddress
    servers = view.servers(including: host).map {
      Server(id: $0.id, peerAddress: $0.peerAddress, apiAddress: $0.apiAddress)
    }
  }

  /// Reads the configuration of the host whose data directory is `home`.
  ///
  /// - Throws: `HomeError` if the host is not configured or its files are invalid.
  public static func load(hostHome home: TaffrailHome) throws -> ClusterConfiguration {
    guard let host = try HostConfiguration.load(home: home) else {
      throw HomeError(
        path: home.path,
        message: "this host is not part of a cluster; run `taffrail init` or `taffrail join` first")
    }
    return try ClusterConfiguration(host: host, view: ClusterView.load(home: home), home: home)
  }

  /// Parses a duration such as `90s`, `15m`, `12h` or `1d12h` into seconds.
  public static func seconds(parsing text: String) -> Int? { Quantity.seconds(text) }
}
