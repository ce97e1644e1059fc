import APIServer
import ChildProcesses
import ClusterConfiguration
import ClusterMessages
import ComponentHealth
import EventStore
import Foundation
import HostEnrollment
import JSONDocument
import Keyspace
import KubernetesCore
import Logging
import Raft
import Synchronization

/// The part of a server that admits hosts, keeps them informed and publishes the live servers.
final class HostService: Sendable {
  private struct Settings {
    /// The latest valid text.
    var text: String
    /// The latest text that was checked, valid or not.
    var checked: String
    /// Derived from `text`.
    var network: NetworkRequirements
  }

  /// The endpoints of the `kubernetes` Service, and the objects with which they were compared.
  private struct Publication: Equatable {
    var addresses: [String]
    var port: Int
    var stored: [ValueIdentity?]
  }

  let configuration: HostFiles
  let host: HostConfiguration
  let home: TaffrailHome
  let store: any ServerStore
  let logger: Logger
  /// Set while a join is in flight, because its checks and writes are not one transaction.
  let isAdmitting: Atomic<Bool> = Atomic(false)
  let health: ServerHealth
  /// The servers that are ready and have a correct clock; nil unless this server leads and has
  /// probed them.
  let usable: Mutex<Set<Int>?> = Mutex(nil)
  let reverts: RevertDetector
  let ledger: HostLedger
  let watches: HostWatches = HostWatches()
  let leases: Mutex<LeaseObservations> = Mutex(LeaseObservations())
  /// Nil until this server has registered itself.
  private let registered: Mutex<HostObjects?> = Mutex(nil)
  private let settings: Mutex<Settings>
  private let published: Mutex<Publication?> = Mutex(nil)
  private let storedDirectory: DecodedEntry<ServerDirectory> = DecodedEntry(
    configMap: ServerDirectory.objectName, decode: ServerDirectory.init)
  private let storedSettings: DecodedEntry<String?> = DecodedEntry(
    configMap: ClusterSettingsObject.name
  ) { $0?.at("data", ClusterSettingsObject.key)?.stringValue }

  /// Call it before the API server accepts writes.
  init(configuration: HostFiles, store: any ServerStore, health: ServerHealth, logger: Logger)
    async throws
  {
    (host, home) = (configuration.host, configuration.home)
    // On etcd, the first server learns the cluster ID when it creates the prefix.
    if (try? home.clusterIdentifier()) != store.clusterID {
      try home.replaceClusterIdentifier(by: store.clusterID)
    }
    let text = configuration.view.settings
    settings = Mutex(
      Settings(text: text, checked: text, network: NetworkRequirements(configuration.cluster)))
    self.configuration = configuration
    self.store = store
    self.health = health
    reverts = await RevertDetector(store: store, logger: logger)
    ledger = try await HostLedger(store: store, home: configuration.home)
    self.logger = logger
  }

  var routes: [NonResourceRoute] {
    [
      route(.get, Wire.authorityPath) { [self] request in
        let certificate = try AtomicFile.read(home.authorityFile) ?? ""
        var token: TokenRecord?
        if let id = request.query[Wire.tokenIDParameter] {
          token = try await objects().token(id: id)
        }
        var response = AuthorityResponse(
          certificate: certificate, time: Date(), cluster: identity, network: networkRequirements())
        response.signature = token?.signature(ofAuthority: certificate, now: Date())
        response.history = ledger.place
        response.acceptsExternalAddresses = true
        return response
      },
      route(.post, Wire.joinPath) {
        try await self.join(Self.decode($0.body), from: $0.clientAddress)
      },
      route(.post, Wire.hostPath) { try await self.respond(to: Self.decode($0.body)) },
      publicRoute(.post, Wire.watchPath) { try await self.watch(Self.decode($0.body)) },
    ]
  }

  /// Registers this server, then maintains the `kubernetes` Service until the task is cancelled.
  func run(api: APIServer) async {
    await api.waitUntilReady()
    let user = UserInfo(name: "system:taffrail:hosts", groups: ["system:masters"])
    let objects = HostObjects(
      client: InProcessClient(api: api, user: user, agent: "taffrail-hosts", logger: logger))
    let probes = Task { await probeServers() }
    defer { probes.cancel() }
    let heartbeats = Task(executorPreference: watches.executor) {
      await self.sendHeartbeats(api: api)
    }
    defer { heartbeats.cancel() }
    var live = LiveServers()
    var lastError = ""
    var hasAddedHosts = false
    repeat {
      if reverts.takeDueExpiry() { api.expireWatches() }
      do {
        // First, so that a host that waits for this server never finds its token missing.
        try await storeInitialTokens(with: objects)
        try await register(with: objects)
        try await ledger.addVoters()
        try await followDirectory()
        // Covers the hosts of an earlier release that are switched off.
        if !hasAddedHosts {
          try await ledger.add(objects.records().filter { $0.phase != .reserved })
        }
        hasAddedHosts = true
        // Last, because a webhook or a policy can deny it.
        try await publishEndpoints(&live, with: objects)
        lastError = ""
        health.set(nil, of: .servers, source: "list")
      } catch {
        let failure = ComponentFailure(
          cause: "cannot update the cluster's server list: \(error)",
          remedy: "check that the store accepts writes, and that no webhook or policy denies them")
        if "\(error)" != lastError, !Task.isCancelled { logger.warning("\(failure.message)") }
        health.set(failure, of: .servers, source: "list")
        lastError = "\(error)"
      }
    } while await Tick.next(.seconds(1))
  }

  /// Adds each member's `name` and `apiAddress` to a `/taffrail/status` response.
  func adding(to status: ServerStatus) -> ServerStatus {
    let directory = directory
    var status = status
    (status.clusterID, status.clusterEpoch) = (identity.id, Int64(clamping: identity.epoch))
    status.members = status.members?.map { member in
      guard let server = member.id.flatMap({ directory[Int($0)] }) else { return member }
      var member = member
      member.name = server.name
      member.apiAddress = server.apiAddress.description
      return member
    }
    return status
  }

  // MARK: State

  func objects() throws(EnrollmentError) -> HostObjects {
    guard let objects = registered.withLock({ $0 }) else {
      throw EnrollmentError(503, "server \(host.name) is still starting")
    }
    return objects
  }

  /// Throws a redirect to the leader unless this server leads.
  func requireLeader(_ members: HostMembers) throws(EnrollmentError) {
    guard !members.isLeader else { return }
    guard let leader = directory[members.leader] else {
      throw EnrollmentError(503, "the cluster has no leader; a quorum of its servers must be up")
    }
    throw EnrollmentError(
      503, "server \(leader.name) is the leader", leader: "\(leader.apiAddress)")
  }

  /// The directory as this replica has applied it, which needs no quorum to read.
  var directory: ServerDirectory { storedDirectory.value(in: store.base.current()) }

  var identity: ClusterIdentity {
    let recovery = RecoveryRecord(reading: store.base.current(), clusterID: store.clusterID)
    return ClusterIdentity(id: store.clusterID, epoch: recovery?.epoch ?? 0)
  }

  func view(_ members: HostMembers) -> ClusterView {
    var view = ClusterView(
      settings: validSettings(),
      servers: directory.servers.filter { members.staying.contains($0.id) }, cluster: identity)
    view.history = ledger.mark
    return view
  }

  private func networkRequirements() -> NetworkRequirements {
    _ = validSettings()
    return settings.withLock { $0.network }
  }

  /// Returns the settings in the log, or the previous ones if an edit made them invalid.
  private func validSettings() -> String {
    let stored = storedSettings.value(in: store.base.current())
    return settings.withLock { settings in
      guard let text = stored, text != settings.checked else { return settings.text }
      settings.checked = text
      let source = "ConfigMap \(HostObjects.namespace)/\(ClusterSettingsObject.name)"
      do {
        let edited = try configuration.cluster.edited(to: text, source: source)
        (settings.text, settings.network) = (text, NetworkRequirements(edited))
        health.set(nil, of: .settings)
      } catch {
        let failure = ComponentFailure(
          cause: "ignoring invalid settings: \(error)", remedy: "correct the ConfigMap")
        logger.error("\(failure.message)")
        health.set(failure, of: .settings, timing: .immediate)
      }
      return settings.text
    }
  }

  // MARK: Maintenance

  /// Records this server once per start, which also covers a new or restored cluster, and again
  /// whenever its directory entry or its record is lost.
  private func register(with objects: HostObjects) async throws {
    let key = HostObjects.recordKey(host: host.name)
    guard let server = host.server,
      registered.withLock({ $0 == nil }) || directory[server.id] != server
        || store.base.current().get(key) == nil
    else { return }
    let members = try await members()
    let secret = try AtomicFile.read(home.hostSecretFile)
    let earlier = try await objects.record(name: host.name)
    // A replaced server must not take its name back.
    let isReplaced =
      earlier?.isOwned(bySecret: secret ?? "") == false && !directory.servers.isEmpty
      && directory[server.id]?.name != host.name
    if !isReplaced, members.membership == nil || members.staying.contains(server.id) {
      try await objects.seedSettings(validSettings())
      if members.staying == [server.id] { try await updatePeerAddress(of: server, members) }
      try await objects.modifyDirectory { $0.insert(server) }
      if let secret {
        var record = HostRecord(
          host: host, secret: secret, phase: .started, joined: earlier?.joined ?? Date())
        // The server has issued its node's certificates at startup.
        record.isCertified = true
        let hasMoved = earlier.map { $0.heldAddresses != host.addresses.cluster } ?? false
        if hasMoved {
          try await objects.displace(
            objects.records().filter {
              $0.host.name != host.name && $0.heldAddresses.contains(host.address)
            })
        }
        try await objects.save(record)
        // After the record, so that a webhook that denies it cannot keep this server unregistered.
        if hasMoved { try await objects.release(addressesOf: host, from: objects.nodes()) }
      }
    }
    registered.withLock { $0 = objects }
  }

  private func storeInitialTokens(with objects: HostObjects) async throws {
    let tokens = InitialTokens(home: home)
    for record in tokens.pending {
      try await objects.createOnce(record)
      try tokens.markStored(record)
    }
  }

  private func publishEndpoints(_ live: inout LiveServers, with objects: HostObjects) async throws {
    guard let members = try? await members(), members.isLeader,
      let usable = usable.withLock({ $0 })?.intersection(members.responsive)
    else {
      live = LiveServers()
      return
    }
    guard let endpoints = live.observe(responsive: usable, servers: view(members).servers) else {
      return
    }
    let reader = store.base.current()
    let stored = [("endpoints", ""), ("endpointslices", "discovery.k8s.io")].map {
      reader.get(Key(resource: $0, group: $1, namespace: "default", name: "kubernetes"))
        .map(ValueIdentity.init)
    }
    let state = Publication(addresses: endpoints.addresses, port: endpoints.port, stored: stored)
    guard stored.contains(nil) || published.withLock({ $0 != state }) else { return }
    try await objects.publishEndpoints(
      addresses: endpoints.addresses, family: configuration.serviceRanges.primary.family,
      port: endpoints.port)
    published.withLock { $0 = state }
  }

  // MARK: HTTP

  private static func decode<Request: Decodable>(_ body: [UInt8]) throws -> Request {
    guard let request = try? Wire.decode(Request.self, from: body) else {
      throw EnrollmentError(400, "the request body is invalid; use the same build on all hosts")
    }
    return request
  }

  private func route<Response: Encodable & Sendable>(
    _ method: NonResourceRoute.Method, _ path: String,
    handler: @escaping @Sendable (NonResourceRequest) async throws -> Response
  ) -> NonResourceRoute {
    publicRoute(method, path) {
      NonResourceResponse(
        contentType: "application/json", bytes: try Wire.encode(try await handler($0)))
    }
  }

  /// Returns a route that responds to failures with an `EnrollmentError`.
  private func publicRoute(
    _ method: NonResourceRoute.Method, _ path: String, handler: @escaping NonResourceRoute.Handler
  ) -> NonResourceRoute {
    NonResourceRoute(method, path, isPublic: true) { request in
      let failure: EnrollmentError
      do {
        return try await handler(request)
      } catch let error as EnrollmentError {
        failure = error
      } catch let status as APIStatus {
        let isTransient = [409, 429, 503, 504].contains(status.code)
        failure = EnrollmentError(isTransient ? 503 : 500, status.message)
      } catch StoreError.invalid(let reason) {
        failure = EnrollmentError(409, reason)
      } catch StoreError.unavailable(let reason), StoreError.stopped(let reason) {
        failure = EnrollmentError(503, reason)
      }
      return NonResourceResponse(
        status: failure.code, contentType: "application/json", bytes: try Wire.encode(failure))
    }
  }
}

extension Membership {
  /// The IDs of the voters and learners that are not being removed.
  var staying: Set<Int> { Set(members.filter { !leaving.contains($0) }.map { Int($0) }) }
}
