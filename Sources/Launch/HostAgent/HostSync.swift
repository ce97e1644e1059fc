import ChildProcesses
import ClusterConfiguration
import ComponentHealth
import Foundation
import HostEnrollment
import KubernetesCore
import Supervision

/// Returns the time of the newest write in a replica's directory, in milliseconds since 1970.
public typealias LastWriteReader = @Sendable (_ directory: String) -> UInt64?

/// Keeps a running host current: the proxy's servers, `cluster.json` and a worker's certificates.
/// It also notices when a known server belongs to a successor of the host's cluster.
final class HostSync {
  static let timeoutSeconds: Int64 = 3
  /// How often a server asks the others whether the cluster still has its host.
  private static let standingInterval: Duration = .seconds(30)
  /// Leaves the operator time to restart one host after another.
  private static let rollingRestart: FailureTiming = FailureTiming(grace: .seconds(600))

  private let configured: ConfiguredHost
  private let proxy: EndpointProxy
  private let observations: ServerObservations
  private let watch: HostWatch
  private var client: EnrollmentClient
  private var authority: String
  private let log: @Sendable (String) -> Void
  private var view: ClusterView
  private var configuration: HostFiles
  private var backends: [HostPort] = []
  private var healthChecks: Task<Void, any Error>?
  private var member: String?
  private var hasSavedSpares: Bool = false
  private var isFirstSync: Bool = true
  private var rejoinError: String?
  private var successors: SuccessorPolicy
  private let start: ContinuousClock.Instant = .now
  private let lastWrite: LastWriteReader
  private let health: HostHealth
  /// The enrollment that the server of the previous response puts into certificates.
  private var offered: EnrollmentID?
  private var lastStandingCheck: ContinuousClock.Instant?

  init(
    _ configured: ConfiguredHost, proxy: EndpointProxy, observations: ServerObservations,
    lastWrite: @escaping LastWriteReader, health: HostHealth,
    log: @escaping @Sendable (String) -> Void
  ) {
    self.health = health
    self.lastWrite = lastWrite
    self.observations = observations
    authority = configured.authority
    self.configured = configured
    self.proxy = proxy
    self.log = log
    let hostCount =
      configured.host.serverID == nil ? HostCountCache(directory: configured.home.runFolder) : nil
    watch = HostWatch(proxy: proxy, observations: observations, hostCount: hostCount)
    successors = SuccessorPolicy(
      cluster: configured.cluster, serverID: configured.host.serverID,
      rival: try? JSONFile.read(ClusterIdentity.self, at: configured.home.rivalFile))
    client = configured.client()
    view = configured.view
    configuration = configured.configuration
  }

  /// Syncs until the task is cancelled. Without a reachable server, the cached view stays in use.
  ///
  /// - Returns: `restart` if cancelled, or if the host started with outdated network settings.
  func run() async -> SessionEnd {
    followServers()
    defer { healthChecks?.cancel() }
    var pacer = SyncPacer()
    var lastError: Int?
    while !Task.isCancelled {
      if let response = await rejoinSuccessor() { return .admitted(response) }
      await informOutdatedServers()
      var outcome: RetryPolicy.Failure?
      do {
        try refreshAuthority()
        try await sync()
        if isFirstSync, configuration.settings.network != configured.configuration.settings.network
        {
          log("the network settings changed before this start; restarting to apply them")
          return .restart
        }
        isFirstSync = false
        if lastError != nil { log("in sync with the cluster again") }
        lastError = nil
        health.set(nil, of: .sync)
        if await isDisownedByOtherServers() { return .disowned }
      } catch {
        if configured.isDisowned(by: error) { return .disowned }
        // A successor's rejection has the more exact remedy.
        health.set(rejoinError == nil ? failure(ofSync: error) : nil, of: .sync)
        let code = (error as? EnrollmentError)?.code ?? 0
        outcome = client.lastFailure
        if !pacer.isStarting, code != lastError, !Task.isCancelled {
          log("cannot sync with the cluster; retrying: \(error)")
          lastError = code
        }
      }
      await pacer.pause(after: outcome, pace: proxy.pace, jitter: .random(in: 0..<1)).wait()
    }
    return .restart
  }

  private func failure(ofSync error: any Error) -> ComponentFailure {
    let join = configured.host.joinCommand(
      through: HostPort(host: "SERVER", port: backends.first?.port ?? configured.host.ports.api))
    let check = "check that a quorum of servers is up, and that this host reaches them"
    let remedy =
      switch (error as? EnrollmentError)?.code {
      case 403: ""
      case _ where configured.host.serverID != nil && view.servers.count == 1: check
      case 409: "give this machine an address of its own, and run `\(join) --address ADDRESS`"
      default:
        "\(check). If they have moved or were restored elsewhere, run `\(join)` with an address "
          + "that `taffrail status` shows on a server"
      }
    return ComponentFailure(
      cause: "the host cannot sync with the cluster, so it gets no new certificates or settings: "
        + "\(error)", remedy: remedy)
  }

  /// A server's sync goes to its own replica first, which may be outdated and still have a quorum.
  private func isDisownedByOtherServers() async -> Bool {
    guard let id = configured.host.serverID,
      lastStandingCheck.map({ .now - $0 >= Self.standingInterval }) ?? true
    else { return false }
    lastStandingCheck = .now
    let others = view.servers.filter { $0.id != id }.map(\.apiAddress)
    return await configured.standing(accordingTo: others, since: view) == .disowned
  }

  /// Shows this host's mark to the servers that lack it, so that a stale one stops.
  private func informOutdatedServers() async {
    for server in observations.takeOutdated() {
      let client = EnrollmentClient(servers: [server], authority: authority)
      var request = configured.request(.status)
      request.attest(view)
      do { _ = try await client.send(request, retrySeconds: 0) } catch {
        guard (error as? EnrollmentError)?.code == EnrollmentError.misdirected else { continue }
        let failure = ComponentFailure(
          cause: "\(server) serves another history of this cluster, so this host does not use it",
          remedy: "choose one history, and repeat `taffrail join` on the hosts of the other")
        health.set(failure, of: .sync, source: "history", timing: .recurring)
      }
    }
  }

  private func rejoinSuccessor() async -> HostResponse? {
    // A server that an administrator removed stays out.
    guard member != "none", let (server, successor) = observations.successor(of: configured.cluster)
    else {
      successors.forgetSuccessor()
      rejoinError = nil
      health.set(nil, of: .sync, source: "successor")
      return nil
    }
    do {
      let census = await ServerCensus(
        of: view.servers(including: configured.host), authority: authority)
      let decision = successors.decide(successor: successor, census: census, now: .now - start) {
        [configured, lastWrite] in
        configured.host.serverID.flatMap { lastWrite(configured.home.serverFolder($0)) }
      }
      switch decision {
      case .wait: return nil
      case .stay(let reason):
        saveRival()
        throw Self.staying(reason)
      case .move: break
      }
      let response = try await EnrollmentClient(servers: [server], authority: authority)
        .send(configured.request(.rejoin), retrySeconds: 0)
      // The observation was not authenticated, and this response is.
      return response.view.cluster == successor ? response : nil
    } catch {
      let cause =
        "\(server) belongs to a restored or recovered cluster; cannot move to it yet: \(error)"
      if "\(error)" != rejoinError, !Task.isCancelled { log(cause) }
      let code = (error as? EnrollmentError)?.code
      let join = configured.host.joinCommand(through: server, needsToken: code != 409)
      let remedy = [401, 403, 409].contains(code) ? "run `\(join)`" : ""
      health.set(ComponentFailure(cause: cause, remedy: remedy), of: .sync, source: "successor")
      rejoinError = "\(error)"
      return nil
    }
  }

  /// Each sync during a rivalry calls it, and so repeats a failed write.
  private func saveRival() {
    let file = configured.home.rivalFile
    guard let rival = successors.rival,
      rival != (try? JSONFile.read(ClusterIdentity.self, at: file))
    else { return }
    try? JSONFile.write(rival, to: file)
  }

  private static func staying(_ reason: String) -> OperationError {
    OperationError(
      "\(reason). To give up its writes, repeat `taffrail join` with that server; otherwise reset "
        + "that server")
  }

  /// Replaces a worker's CA certificate that is outside its validity with one for the same key.
  private func refreshAuthority() throws {
    let credentials = NodeCredentials(host: configured.host, home: configured.home)
    let isInvalid = configured.host.serverID == nil && credentials.authorityIsInvalid()
    // Only inspections bring the servers' CA certificates.
    if isInvalid { watch.suspend() }
    if isInvalid, let renewed = observations.authority(withKeyOf: authority), renewed != authority {
      try AtomicFile.write(renewed, to: configured.home.authorityFile, mode: 0o644)
      try credentials.writeKubeconfig(cluster: configuration.name)
    }
    guard let current = try? AtomicFile.read(configured.home.authorityFile), current != authority,
      JoinToken.pin(ofAuthority: current) == JoinToken.pin(ofAuthority: authority)
    else { return }
    authority = current
    client = EnrollmentClient(servers: backends, authority: current)
    watch.suspend()
  }

  private func sync() async throws {
    let (host, home) = (configured.host, configured.home)
    let credentials = NodeCredentials(host: host, home: home)
    let enrollment = credentials.enrollment
    let isDue =
      host.serverID == nil
      && (offered != nil && offered != enrollment
        || credentials.needsRenewal(
          lifetimeSeconds: configuration.settings.certificateLifetimeSeconds))
    var request = try configured.request(.sync, keys: isDue ? credentials.ensureKeys() : nil)
    request.enrollment = enrollment
    request.attest(view)
    request.failure =
      health.values().filter { $0.component != HostComponent.sync.rawValue }
      .combined?.message
    try await watch.sync(request, with: client) { try apply($0, enrollment: enrollment) }
  }

  /// - Parameter enrollment: That of the node's certificates at the time of the request.
  private func apply(_ response: HostResponse, enrollment: EnrollmentID?) throws {
    let (host, home) = (configured.host, configured.home)
    let credentials = NodeCredentials(host: host, home: home)
    var response = response
    response.view.history = .newest(seen: view.history, received: response.view.history)
    observations.require(response.view.history)
    offered = response.enrollment
    if response.isReverted == true { restartKubelet() }
    if let certificates = response.certificates {
      guard certificates.areValid() else {
        client.skipCurrentServer()
        throw OperationError(
          "a server issued certificates that are not valid now; check the clocks")
      }
      try credentials.install(certificates, cluster: configuration.name)
      log("renewed the node's certificates")
      // A server of an earlier release leaves out the enrollment, which the others may require.
      if offered == nil, enrollment != nil { client.skipCurrentServer() }
    }
    if let state = response.member, state != member, !configuration.settings.etcd.isEnabled {
      member = state
      let failure = ComponentFailure(
        cause: "this host's server is not a member",
        remedy: "repeat `taffrail join --server` to add it again")
      let isMember = state == "voter" || state == "learner"
      log(isMember ? "this host's server is a \(state)" : failure.message)
      health.set(isMember ? nil : failure, of: .sync, source: "membership")
    }
    defer {
      if !hasSavedSpares { SpareFiles(home: home).save() }
      hasSavedSpares = true
    }
    // A cancelled sync must not overwrite the files of the command that paused the host.
    guard !Task.isCancelled, response.view != view, !response.view.servers.isEmpty else { return }
    configuration = try HostFiles(host: host, view: response.view, home: home)
    followServers()
    try JSONFile.write(response.view, to: home.clusterViewFile)
    if response.view.settings != view.settings { reportPendingSettings(response.view) }
    (view, hasSavedSpares) = (response.view, false)
  }

  /// Processes keep the settings with which they started.
  private func reportPendingSettings(_ latest: ClusterView) {
    var failure: ComponentFailure?
    if configured.host.serverID != nil, latest.settings != configured.view.settings {
      failure = ComponentFailure(
        cause: "the cluster settings changed",
        remedy: "restart the service to apply them to this server")
    } else if configuration.settings.network != configured.configuration.settings.network,
      !isFirstSync
    {
      failure = ComponentFailure(
        cause: "the network settings changed",
        remedy: "restart the service to apply them to this node")
    }
    if let failure { log(failure.message) }
    health.set(failure, of: .settings, timing: Self.rollingRestart)
  }

  /// The kubelet ignores versions of its pods that are older than those it has seen.
  private func restartKubelet() {
    log("the cluster's store was reverted to an earlier state; the kubelet restarts and relists")
    ProcessIdentity.running(pidFile: configured.home.pidFile("kubelet-\(configured.host.name)"))?
      .signal(SIGTERM)
  }

  private func followServers() {
    let latest = configuration.servers.map(\.apiAddress)
    guard latest != backends else { return }
    backends = latest
    log("API servers: \(latest.map(\.description).joined(separator: ", "))")
    client.follow(latest)
    proxy.update(backends: latest)
    healthChecks?.cancel()
    healthChecks = Task { [proxy, watch, log] in
      try await proxy.checkServers(watch: watch, changed: log)
    }
  }
}
