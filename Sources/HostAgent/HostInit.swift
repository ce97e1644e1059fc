import ClusterConfiguration
import HostEnrollment
import LocalCluster

/// `taffrail init`: makes this host the first server of a new cluster.
public struct HostInit: Sendable {
  /// Writes the cluster ID, CAs and replica of a backup into a new data directory.
  public typealias Restore = @Sendable (TaffrailHome, _ serverID: Int) async throws -> Void

  private let home: TaffrailHome
  private let options: HostOptions
  private let settings: String
  private let hasCustomSettings: Bool
  private let restore: Restore?
  private let progress: ProgressReport

  /// - Parameters:
  ///   - settings: The cluster settings, as YAML.
  ///   - hasCustomSettings: Whether the user gave any, which a repeated `init` must then match.
  public init(
    home: TaffrailHome, options: HostOptions, settings: String, hasCustomSettings: Bool,
    restore: Restore? = nil, progress: ProgressReport = ProgressReport()
  ) {
    self.home = home
    self.options = options
    self.settings = settings
    self.hasCustomSettings = hasCustomSettings
    self.restore = restore
    self.progress = progress
  }

  /// Safe to repeat. A failure before the service starts leaves no files behind.
  public func run() async throws {
    if let existing = try HostConfiguration.load(home: home) {
      guard restore == nil else {
        throw OperationError(
          "this host is already part of a cluster, so nothing was restored; run `taffrail reset` "
            + "first, or `taffrail init` without --restore to start it")
      }
      try options.checkRepeats(existing, isServer: true)
      guard try !hasCustomSettings || ClusterView.load(home: home).settings == settings else {
        throw OperationError(
          "this host is already part of a cluster with other settings; change them with `kubectl "
            + "-n kube-system edit configmap \(ClusterSettingsObject.name)`, or run `taffrail "
            + "reset` first")
      }
      progress.note("This host is already the server \(existing.name).")
    } else {
      try await configure()
    }
    try await HostStart(host: ConfiguredHost(home: home), progress: progress)
      .run(starts: options.starts)
  }

  private func configure() async throws {
    let machine = Machine.current
    var first = try options.resolve(on: machine)
    first.serverID = 1
    let host = first
    let view = ClusterView(settings: settings, servers: [host.server].compactMap { $0 })
    let configuration = try ClusterConfiguration(host: host, view: view, home: home)
    try await progress.step("Checking this host") {
      if let overlap = HostRoute.overlap(
        address: host.address, routes: machine.routes, with: configuration)
      {
        throw OperationError("\(overlap); choose another with --pod-range or --service-range")
      }
      try Preflight.check(host, isServer: true, starts: options.starts, home: home)
    }
    try await progress.step("Writing keys and configuration to \(home.path)") {
      let directory = try HostDirectory(locking: home)
      _ = try directory.beginSetup()
      do {
        try home.replaceClusterIdentifier(by: .random(in: 1 ... .max))
        try await restore?(home, host.serverID ?? 1)
        try ClusterPKI.ensure(configuration: configuration, home: home).serviceAccountKeys
          .complete()
        try directory.commit(host, view: view)
      } catch {
        _ = try? directory.remove()
        throw error
      }
    }
  }
}
