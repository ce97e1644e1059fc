import ClusterConfiguration
import HostEnrollment
import KubernetesCore
import Supervision

/// `taffrail init`: makes this host the first server of a new cluster.
public struct HostInit: Sendable {
  /// Writes the cluster ID, CAs and replica of a backup into a new data directory.
  public typealias Restore = @Sendable (TaffrailHome, _ serverID: Int) async throws -> Void

  /// The pre-shared tokens to create.
  public var tokens: [TokenRecord] = []

  private let home: TaffrailHome
  private let options: HostOptions
  private let settings: String
  private let restore: Restore?
  private let progress: ProgressReport

  /// - Parameter settings: The cluster settings, as YAML. A repeated `init` must not change them.
  public init(
    home: TaffrailHome, options: HostOptions, settings: String, restore: Restore? = nil,
    progress: ProgressReport = ProgressReport()
  ) {
    self.home = home
    self.options = options
    self.settings = settings
    self.restore = restore
    self.progress = progress
  }

  /// Safe to repeat. A failure before the service starts leaves no files behind.
  public func run() async throws {
    try options.node.requireApplicable(in: home)
    let isRepeated = HostDirectory.holdsHost(home)
    if isRepeated {
      try await repeatSetup()
    } else {
      try await configure()
    }
    for token in tokens {
      let name = "pre-shared \(token.role.rawValue) token \(token.id)"
      if try !InitialTokens(home: home).add(token) {
        progress.note(
          "The \(name) was created before, and keeps its expiry; `taffrail token list` shows "
            + "whether it is valid.")
      } else if isRepeated {
        progress.note(
          "The server creates the \(name) unless the cluster has had it; `taffrail token list` "
            + "shows the result.")
      } else {
        progress.note(
          "Hosts can join with the \(name). Revoke it with `taffrail token delete \(token.id)`.")
      }
    }
    try await HostStart(host: ConfiguredHost(home: home), progress: progress)
      .run(starts: options.starts)
  }

  /// Repairs the host's files and applies a changed address, port or alternative name.
  private func repeatSetup() async throws {
    guard restore == nil else {
      throw OperationError(
        "this host is already part of a cluster, so nothing was restored. To restore here, first "
          + "run `taffrail reset --force`. It keeps the volumes, and the replica unless a working "
          + "quorum removes this server")
    }
    let directory = try HostDirectory(locking: home)
    let repair = HostRepair(home: home, log: progress.note)
    let hadView = (try? ClusterView.load(home: home)) != nil
    try repair.restoreSpares()
    let existing = try HostConfiguration.load(home: home)
    let requested = try ClusterSettings.parse(settings: settings, path: "the cluster settings")
    let families =
      try families(requested: hadView ? requested : nil, host: existing)
      ?? requested.podRanges.families
    let current = try existing ?? options.rebuilding(home, on: .current, families: families)
    guard current.serverID != nil else {
      throw OperationError("this host is the worker of a cluster; repeat `taffrail join` instead")
    }
    let standing = HostStanding(of: current, home: home)
    let host = try options.updating(
      current, isServer: true, on: .current, families: families, hasMoved: standing != .enrolled)
    for note in try options.notes(for: host, isRepeated: true) { progress.note(note) }
    if existing == nil { try JSONFile.write(current, to: home.hostFile) }
    let configured = try repair.load()
    // Without `cluster.json`, the request was made from the defaults, not from the stored settings.
    let isDefault =
      try settings == ClusterSettings.parse(settings: "", path: "").settingsText()
    guard try configured.configuration.cluster.settingsText() == settings || isDefault && !hadView
    else {
      throw OperationError(
        "this host is already part of a cluster with other settings; change them with `kubectl "
          + "-n kube-system edit configmap \(ClusterSettingsObject.name)`")
    }
    if standing != .enrolled { try await requireMove(of: configured, standing) }
    try host.requireAddresses(on: .current, servers: configured.view.servers, home: home)
    guard host != current || standing != .enrolled else {
      return progress.note("This host is already the server \(host.name).")
    }
    guard configured.isOnlyServer || host.server == current.server else {
      let join =
        configured.otherServers.first.map { host.joinCommand(through: $0) } ?? "taffrail join"
      throw OperationError(
        "the other servers must learn the new address; run `\(join)` with the same options")
    }
    if let error = host.addresses.rangeError(in: configured.configuration.cluster) {
      throw OperationError(error)
    }
    try await host.requireExternalAddressSupport(
      of: configured.otherServers, authority: configured.authority)
    try await progress.step("Reconfiguring \(host.name) at \(host.addresses.clusterList)") {
      try await HostPause.perform(home: home) {
        var view = configured.view
        view.servers = view.servers(including: host)
        try directory.commit(host, view: view)
      }
    }
    if configured.isOnlyServer, let api = host.server?.apiAddress, api != current.server?.apiAddress
    {
      var worker = host
      worker.serverID = nil
      progress.note(
        "Repeat `taffrail join` on each worker: run `\(worker.joinCommand(through: api))`.")
    }
  }

  /// Throws unless this machine may take over the disk of a cluster's only server.
  private func requireMove(of configured: ConfiguredHost, _ standing: HostStanding) async throws {
    guard configured.isOnlyServer, case .copy = standing else {
      throw OperationError(standing.failure(of: configured)?.message ?? "")
    }
    // At an address of this machine, only this host's own server can respond.
    guard let original = configured.host.server, !Machine.current.hasAddress(original.address),
      let response = try? await configured.client().authority(of: original.apiAddress),
      configured.cluster.includes(response.cluster)
    else { return }
    throw OperationError(
      "\(original.name) is running at \(original.address), so this machine is a copy, and "
        + "nothing was changed. To add it to that cluster, run `taffrail join` with --name; to "
        + "start another cluster, run `taffrail reset` first")
  }

  /// Returns the IP families of a configured host's cluster; nil if no file has them.
  ///
  /// - Throws: `OperationError` if the user gave other ranges.
  private func families(requested: ClusterSettings?, host: HostConfiguration?) throws
    -> [IPFamily]?
  {
    guard let view = try? ClusterView.load(home: home),
      let stored = try? ClusterSettings.parse(settings: view.settings, path: "")
    else { return host?.addresses.clusterIPs?.families }
    if let requested,
      (stored.podRanges, stored.serviceRanges) != (requested.podRanges, requested.serviceRanges)
    {
      throw OperationError(
        "this host is already part of a cluster with other settings. Its pod range "
          + "\(stored.podRanges), its service range \(stored.serviceRanges) and their IP families "
          + "cannot change; repeat the command with them, or without any setting")
    }
    return stored.podRanges.families
  }

  private func configure() async throws {
    let machine = Machine.current
    let network = NetworkRequirements(
      try ClusterSettings.parse(settings: settings, path: "the cluster settings"))
    var first = try options.resolve(on: machine, families: network.families)
    first.serverID = 1
    let host = first
    for note in try options.notes(for: host, isRepeated: false) { progress.note(note) }
    let view = ClusterView(settings: settings, servers: [host.server].compactMap { $0 })
    let configuration = try HostFiles(host: host, view: view, home: home)
    try await progress.step("Checking this host") {
      if let overlap = HostRoute.overlap(
        addresses: host.addresses.cluster, routes: machine.routes, with: configuration.cluster)
      {
        let remedy =
          restore == nil
          ? "choose another with --pod-range or --service-range"
          : "a restore keeps its ranges. If the old cluster's network is still on this host, "
            + "disable that cluster's service and reboot"
        throw OperationError("\(overlap); \(remedy)")
      }
      if let error = host.addresses.externalError(in: configuration.cluster) {
        throw OperationError(error)
      }
      try await Preflight.check(
        host, isServer: true, starts: options.starts, network: network, home: home)
    }
    try await progress.step("Writing keys and configuration to \(home.path)") {
      let directory = try HostDirectory(locking: home)
      _ = try directory.beginSetup()
      do {
        try home.replaceClusterIdentifier(by: .random(in: 1 ... .max))
        try await restore?(home, host.serverID ?? 1)
        try ClusterPKI.ensure(configuration: configuration, home: home).serviceAccountKeys
          .complete()
        try Task.checkCancellation()
        try directory.commit(host, view: view)
      } catch {
        _ = try? directory.remove()
        throw error
      }
    }
  }
}
