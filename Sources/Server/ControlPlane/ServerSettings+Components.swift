import APIServer
import ClusterConfiguration
import ControllerManager
import EventStore

// Checks the names in the settings, and passes the settings to the components of a server.

extension ServerSettings {
  static let scheduler: String = "scheduler"

  /// The names that `controllers` accepts.
  public static var reconcilerNames: [String] { ControllerManager.names + [scheduler] }

  package var enabledReconcilers: Set<String> { enabledControllers(among: Self.reconcilerNames) }

  /// Describes the first unknown name in `controllers`, if there is one.
  public var controllerError: String? {
    let known = Self.reconcilerNames
    return unknownControllers(among: known).first.map {
      "unknown controller \(Self.describe($0, among: known)); use all, none, or a list of "
        + known.joined(separator: ", ")
    }
  }

  /// One line for each setting that is ignored or has an unexpected effect.
  public var warnings: [String] {
    let plugins = APIServerConfiguration.admissionPluginNames
    let unknown = APIServerConfiguration.unknownAdmissionPlugins(
      among: Set(disabledAdmissionPlugins))
    var lines = unknown.map {
      "ignoring unknown admission plugin \(Self.describe($0, among: plugins)); the plugins are "
        + plugins.sorted().joined(separator: ", ")
    }
    if backups.directory.hasPrefix(S3Settings.Location.scheme) {
      lines.append("backups.directory is a local path; for a bucket, set backups.s3.url")
    }
    return lines + network.warnings + (controllerError.map { ["ignoring \($0)"] } ?? [])
  }

  private static func describe(_ name: String, among known: [String]) -> String {
    name.debugDescription
      + (Suggestion.nearest(to: name, among: known).map { ", did you mean \($0)?" } ?? "")
  }
}

extension ClusterConfiguration {
  /// - Throws: `ConfigurationError` if `controllers` has an unknown name.
  public func checkControllers() throws(ConfigurationError) {
    guard let error = cluster.settings.controllerError else { return }
    throw ConfigurationError(
      path: path, problems: [.init(line: 0, key: "controllers", message: error)])
  }
}

extension APIServerConfiguration {
  package mutating func apply(_ settings: ServerSettings) {
    disabledAdmissionPlugins = Set(settings.disabledAdmissionPlugins)
    allowPrivileged = settings.allowPrivileged
    threads = settings.apiThreads
    podSecurity = settings.podSecurity
    (nodePorts, reservedNodePorts) = (settings.network.nodePorts, settings.network.reservedPorts)
    serviceAccountIssuers = settings.acceptedServiceAccountIssuers
    removesDNSService = settings.network.disabled.contains(.dns)
    createsDNSService = !removesDNSService
    hasExternalPodNetwork = settings.network.disabled.contains(.network)
    nodesEnforceNetworkPolicies = !settings.network.disabled.contains(.networkPolicy)
    servesResourceMetrics = settings.enabledReconcilers.contains("resourcemetrics")
    defaultNotReadyTolerationSeconds = Int64(settings.defaultTolerationSeconds)
    defaultUnreachableTolerationSeconds = Int64(settings.defaultTolerationSeconds)
  }
}

extension ControllerManager.Options {
  /// Applies the settings of the network controllers.
  package mutating func applyNetwork(_ settings: ServerSettings) {
    // Without the built-in service proxy, its replacement forwards the published addresses.
    servesLoadBalancers = settings.loadBalancer && !settings.network.externalCloudProvider
    servesDNS = !settings.network.disabled.contains(.dns)
    usesServiceProxy = !settings.network.disabled.contains(.serviceProxy)
    usesWireGuard = settings.network.encryption == .wireguard
  }
}

extension ReplicaConfiguration {
  mutating func apply(_ settings: ServerSettings) {
    retention = Retention(
      milliseconds: UInt64(settings.logRetention.timeSeconds) * 1_000,
      bytes: UInt64(settings.logRetention.bytes))
    leaseReads = settings.leaseReads
  }
}
