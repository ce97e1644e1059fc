import ChildProcesses
import ClusterConfiguration
import HostEnrollment
import KubernetesCore
import Supervision

/// `taffrail join`: adds this host to a cluster as a worker or a server.
public struct HostJoin: Sendable {
  /// The time to wait for a server that is not up yet.
  public var waitSeconds: Int = 0
  /// Covers an election or a server that is still starting.
  var retrySeconds: Int { max(30, waitSeconds) }

  let home: TaffrailHome
  let options: HostOptions
  private let server: HostPort
  /// Nil if a host that has joined relies on its own secret.
  let token: JoinToken?
  let isServer: Bool
  let progress: ProgressReport

  public init(
    home: TaffrailHome, options: HostOptions, server: HostPort, token: JoinToken?, isServer: Bool,
    progress: ProgressReport = ProgressReport()
  ) {
    self.home = home
    self.options = options
    self.server = server
    self.token = token
    self.isServer = isServer
    self.progress = progress
  }

  /// Parses `https://HOST[:PORT]`, with an IPv6 address in brackets; the port defaults to 6443.
  public static func server(parsing url: String) -> HostPort? {
    guard url.hasPrefix("https://") else { return nil }
    let authority = url.dropFirst("https://".count).dropLast(url.hasSuffix("/") ? 1 : 0)
    return HostPort(authority) ?? HostPort("\(authority):\(HostConfiguration.Ports().api)")
  }

  /// Safe to repeat and to interrupt. A rejected join leaves no files behind.
  ///
  /// On a configured host it repairs lost files, applies a changed address, and moves the host to
  /// the cluster that a restore or a recovery made of its own. A copied, moved, stale or disowned
  /// host gets a new enrollment.
  ///
  /// - Parameter confirm: Throws unless the user agrees to give up the writes that it names.
  public func run(lastWrite: LastWriteReader, confirm: (_ question: String) throws -> Void)
    async throws
  {
    let machine = Machine.current
    let existing = try? HostConfiguration.load(home: home)
    if existing.map({ HostStanding(of: $0, home: home, on: machine) }) == .enrolled,
      options.common.name ?? existing?.name == existing?.name
    {
      try options.node.requireApplicable(in: home)
    }
    let directory = HostDirectory.holdsHost(home) ? try HostDirectory(locking: home) : nil
    try directory == nil ? HostDirectory.checkAvailable(home) : requireCluster(pin: token?.pin)
    // The server comes first, because the host's addresses and checks depend on its settings.
    let (server, discovered) = try await discover(at: self.server)
    if token == nil, !discovered.followsMovedHosts {
      throw tokenRequired(because: "the server at \(server) runs an earlier release")
    }
    if directory != nil, token?.pin == nil {
      try requireCluster(pin: JoinToken.pin(ofAuthority: discovered.certificate))
    }
    if let loss = await loss(joining: discovered, at: server, lastWrite) {
      progress.note(loss.description)
      try confirm(loss.question)
    }
    let network = discovered.network ?? NetworkRequirements()
    // A spare copy may have replaced the file since the first read.
    let former = directory == nil ? nil : try? HostConfiguration.load(home: home)
    let action = await action(
      for: former, isConfigured: directory != nil, on: machine, asking: server)
    if case .reenroll(let standing) = action, let former, let directory {
      let client = EnrollmentClient(servers: [server], authority: discovered.certificate)
      try await enrollAgain(
        after: former, standing, on: machine, network: network, client, directory)
      return try await HostStart(host: ConfiguredHost(home: home), progress: progress)
        .run(starts: options.starts)
    }
    let host = try await progress.step("Checking this host") {
      guard action == .enroll else {
        let host = try repeatedConfiguration(on: machine, families: network.families)
        let given = ClusterView.Server(
          id: 0, name: "", address: server.host, apiPort: server.port, peerPort: 0)
        try host.requireAddresses(on: machine, servers: [given], home: home)
        return host
      }
      let host = try options.resolve(on: machine, families: network.families)
      try await Preflight.check(
        host, isServer: isServer, starts: options.starts, network: network, home: home)
      return host
    }
    for note in try options.notes(for: host, isRepeated: action == .repair) {
      progress.note(note)
    }
    try await host.requireExternalAddressSupport(
      of: knownServers, authority: discovered.certificate)
    let role = isServer ? "server" : "worker"
    let title = "Joining as the \(role) \(host.name) at \(host.addresses.clusterList)"
    let retired = try await progress.step(title) {
      let client = EnrollmentClient(servers: [server], authority: discovered.certificate)
      var retired: [String] = []
      if action == .repair, let directory {
        retired = try await repeatEnrollment(host, with: discovered, client, directory)
        Self.removeStaging(in: home)
      } else {
        let routes = machine.routes.filter { network.families.contains($0.family) }
        try await enroll(host, routes: routes, client)
      }
      // Makes the reservation permanent. If this fails, the first sync of `taffrail run` does it.
      _ = try? await client.send(ConfiguredHost(home: home).request(.status), retrySeconds: 5)
      return retired
    }
    for path in retired { progress.note(HostData.retiredNote(path)) }
    try await HostStart(host: ConfiguredHost(home: home), progress: progress)
      .run(starts: options.starts)
  }

  /// The given server, then those of a configured host.
  var knownServers: [HostPort] {
    [server]
      + ((try? ClusterView.load(home: home))?.servers ?? []).map(\.apiAddress).filter {
        $0 != server
      }
  }

  private func requireCluster(pin: String?) throws {
    try HostRepair(home: home, log: progress.note).restoreSpares()
    if let pin, let own = (try? AtomicFile.read(home.authorityFile)).flatMap(JoinToken.pin),
      own != pin
    {
      throw OperationError(
        "this host already belongs to another cluster; check the URL and the token, or leave that "
          + "cluster with `taffrail reset`, which keeps the volumes")
    }
  }

  private func repeatedConfiguration(on machine: Machine, families: [IPFamily]) throws
    -> HostConfiguration
  {
    if let existing = try HostConfiguration.load(home: home) {
      return try options.updating(existing, isServer: isServer, on: machine, families: families)
    }
    let host = try options.rebuilding(home, on: machine, families: families)
    guard isServer || host.serverID == nil else {
      throw OperationError("this host has a replica; repeat the command with --server")
    }
    return host
  }

  private func enroll(_ host: HostConfiguration, routes: [HostRoute], _ client: EnrollmentClient)
    async throws
  {
    let directory = try HostDirectory(locking: home)
    let secret = try directory.beginSetup()
    do {
      let response = try await client.join(
        request(host, secret: secret, routes: routes), retrySeconds: retrySeconds)
      do {
        try await host.requireExternalAddressSupport(
          of: response.view.servers.map(\.apiAddress), authority: client.authority)
      } catch {
        // Frees the name at once. Otherwise the reservation expires.
        _ = try? await client.send(
          HostRequest(.unregister, name: host.name, secret: secret), retrySeconds: 5)
        throw error
      }
      try install(response, for: host, in: directory)
    } catch let error as EnrollmentError where error.code < 500 {
      try directory.remove()
      throw error
    } catch {
      // A server may hold a reservation for the host secret, so the secret stays.
      _ = try? directory.beginSetup()
      throw OperationError(
        "the join did not complete: \(error); repeat the command")
    }
  }

  /// Joins again with the host's secret, and restarts the host's processes if anything changes.
  ///
  /// - Returns: The new paths of retired replicas.
  private func repeatEnrollment(
    _ host: HostConfiguration, with target: AuthorityResponse, _ client: EnrollmentClient,
    _ directory: HostDirectory
  ) async throws -> [String] {
    let before = try? ConfiguredHost(home: home)
    let hadSecret = SpareFiles(home: home).isIntact("pki/host-secret")
    let secret = try HostRepair(home: home, log: progress.note).ensureSecret()
    // The host's routes are left out, because they include its own to the cluster's ranges.
    var request = try request(host, secret: secret, routes: [])
    request.clusterID = (try? home.clusterIdentifier()).map { ClusterIdentity(id: $0).id }
    request.certificate = try? AtomicFile.read(
      NodeCredentials(host: host, home: home).client.certificate)
    let plan = RepairPlan(
      before: before.map { .init(host: $0.host, cluster: $0.cluster, view: $0.view) }, host: host,
      hasSecret: hadSecret)
    let hasAddress = before.map { Machine.current.hasAddress($0.host.address) } ?? false
    switch plan.step(joining: target, servers: knownServers, hasFormerAddress: hasAddress) {
    case .rejectOnlyServer:
      throw OperationError("this is the only server; change its address with `taffrail init`")
    case .move(let others, let canStartAlone):
      guard let before else { preconditionFailure("only a configured host moves") }
      return try await move(
        before, through: others, canStartAlone: canStartAlone, request, directory)
    case .stopThenJoin:
      return try await HostPause.perform(home: home) {
        try install(
          await client.join(request, retrySeconds: retrySeconds), for: host, in: directory)
      }
    case .join:
      let response = try await client.join(request, retrySeconds: retrySeconds)
      guard plan.needsRestart(after: response) else {
        return try install(response, for: host, in: directory)
      }
      return try await HostPause.perform(home: home) {
        try install(response, for: host, in: directory)
      }
    }
  }

  /// Changes a server's address while it is stopped; see `RepairPlan.Step.move`.
  private func move(
    _ before: ConfiguredHost, through others: [HostPort], canStartAlone: Bool,
    _ request: JoinRequest, _ directory: HostDirectory
  ) async throws -> [String] {
    try await HostPause.perform(home: home) {
      do {
        let response = try await EnrollmentClient(servers: others, authority: before.authority)
          .join(request, retrySeconds: canStartAlone ? max(10, waitSeconds) : retrySeconds)
        return try install(response, for: request.host, in: directory)
      } catch let failure as EnrollmentError where failure.code == 503 && canStartAlone {
        if let error = request.host.addresses.rangeError(in: before.configuration.cluster) {
          throw OperationError(error)
        }
        progress.note(
          "The other servers have no quorum, and learn the address when this one connects.")
        var view = before.view
        view.servers = view.servers(including: request.host)
        return try directory.commit(request.host, view: view)
      } catch let error as EnrollmentError where error.code == 503 {
        throw OperationError(
          "\(error). The other servers must form a quorum without this one; start them and repeat "
            + "the command. With only two servers, run `taffrail cluster recover` on the other first"
        )
      }
    }
  }

  private func request(_ host: HostConfiguration, secret: String, routes: [HostRoute]) throws
    -> JoinRequest
  {
    // The body of a public route is small, and routes to distant networks can be many.
    let nearest = routes.filter { $0.gateway == nil } + routes.filter { $0.gateway != nil }
    let limit = routes.contains { $0.family == .ipv6 } ? 300 : 500
    return JoinRequest(
      token: token, hostSecret: secret, host: host, isServer: isServer,
      routes: Array(nearest.prefix(limit)),
      keys: isServer ? nil : try NodeCredentials(host: host, home: home).ensureKeys())
  }

  @discardableResult
  func install(
    _ response: JoinResponse, for requested: HostConfiguration, in directory: HostDirectory
  ) throws -> [String] {
    var host = requested
    host.serverID = response.serverID
    guard let clusterID = UInt64(response.clusterID, radix: 16), !response.view.servers.isEmpty,
      isServer ? host.serverID != nil : response.certificates != nil
    else { throw OperationError("the server's response is incomplete") }
    let configuration = try HostFiles(host: host, view: response.view, home: home)
    if isServer {
      for name in ClusterPKI.sharedFiles where !SpareFiles(home: home).isIntact("pki/\(name)") {
        guard let text = response.sharedFiles?[name] else { continue }
        try AtomicFile.write(
          text, to: "\(home.pkiFolder)/\(name)", mode: name.hasSuffix(".key") ? 0o600 : 0o644)
      }
      try ClusterPKI.ensure(configuration: configuration, home: home)
    } else if let certificates = response.certificates {
      try NodeCredentials(host: host, home: home).install(certificates, cluster: configuration.name)
    }
    return try directory.commit(host, view: response.view, clusterID: clusterID)
  }
}
