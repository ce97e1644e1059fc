import ChildProcesses
import ClusterConfiguration
import ComponentHealth
import EventStore
import Foundation
import HostEnrollment
import JSONDocument
import Keyspace
import KubernetesCore
import Raft

extension HostService {
  /// Admits a host. This only reserves its name and address; a server becomes a member when it
  /// first runs, so an interrupted join never changes the membership.
  func join(_ request: JoinRequest, from clientAddress: String?) async throws -> JoinResponse {
    let objects = try objects()
    try requireLeader(try await self.members())
    try await authenticate(request, objects)
    let admission = try await admit(objects) { policy in
      var policy = policy
      policy.clientAddress = clientAddress.flatMap { IPAddress($0)?.description }
      policy.knowsEnrollment = ledger.has(
        EnrollmentID(secret: request.hostSecret), as: request.host.name)
      return try policy.admit(request)
    }
    let joining = admission.record.host
    var response = JoinResponse(
      clusterID: String(store.clusterID, radix: 16), view: view(try await members()))
    if joining.serverID != nil {
      response.serverID = joining.serverID
      if request.hasToken { response.sharedFiles = try sharedFiles() }
    } else {
      response.certificates = try request.keys.map { try sign($0, for: admission.record) }
    }
    logger.notice(
      "admitted a host",
      metadata: [
        "name": "\(joining.name)", "address": "\(joining.address)", "token": "\(request.tokenID)",
        "role": "\(request.isServer ? "server" : "worker")",
      ])
    return response
  }

  /// Decides on a host with the current state, and stores the result.
  private func admit(_ objects: HostObjects, _ decide: (JoinPolicy) throws -> JoinPolicy.Admission)
    async throws -> JoinPolicy.Admission
  {
    guard !isAdmitting.exchange(true, ordering: .acquiring) else {
      throw EnrollmentError.inProgress("another host is joining")
    }
    defer { isAdmitting.store(false, ordering: .releasing) }
    let (records, nodes) = (try await objects.records(), try await objects.nodes())
    let members = try await members()
    var policy = JoinPolicy(
      configuration: configuration, records: records,
      // The name of an imported Node is free until a host takes it.
      nodes: Set(nodes.filter { !$0.awaitsHost }.map(\.metadata.name)), members: members.staying,
      directory: directory, now: Date())
    policy.cluster = identity
    policy.authority = try AtomicFile.read(home.authorityFile) ?? ""
    let admission = try decide(policy)
    if let former = admission.replaced {
      try await requireStopped(former, objects)
      try await removeServer(of: former)
    }
    for holder in admission.displaced.map(\.host) where await Self.responds(holder) {
      throw EnrollmentError(
        409, "duplicate address: host \(holder.name) responds at \(holder.address); choose another")
    }
    try await objects.displace(admission.displaced)
    for record in admission.released { try await objects.delete(record) }
    if let server = admission.record.host.server {
      try await updatePeerAddress(of: server, members)
      try await objects.modifyDirectory { $0.insert(server) }
    }
    try await objects.save(admission.record)
    try await objects.release(addressesOf: admission.record.host, from: nodes)
    return admission
  }

  /// Moves a host of a preceding cluster to this one.
  private func rejoin(_ request: HostRequest, _ record: HostRecord, _ objects: HostObjects)
    async throws -> HostResponse
  {
    guard let joining = request.host, let former = request.cluster, identity.succeeds(former) else {
      throw EnrollmentError(
        409, "this cluster was not restored or recovered after the host's; repeat `taffrail join`")
    }
    var serverID: Int?
    // A worker's record stays as it is, so any number of them can return at once.
    if joining.serverID != nil || joining.addresses != record.host.addresses {
      try requireLeader(try await members())
      serverID = try await admit(objects) { try $0.rejoin(joining, from: former, record) }
        .record.host.serverID
    }
    logger.notice("a host rejoined", metadata: ["name": "\(request.name)"])
    var response = HostResponse(view: view(try await members()), member: nil)
    response.serverID = serverID
    return response
  }

  func requireCluster(of request: HostRequest) throws(EnrollmentError) {
    guard request.cluster?.includes(identity) == false else { return }
    throw EnrollmentError(
      EnrollmentError.misdirected, "server \(host.name) belongs to another cluster")
  }

  /// Serves a request of a host that has joined.
  func respond(to request: HostRequest) async throws -> HostResponse {
    if request.action != .rejoin { try requireCluster(of: request) }
    let objects = try objects()
    try await ledger.requireCurrent(for: request, server: host.name)
    let record = try await authenticate(request, objects)

    switch request.action {
    case .rejoin: return try await rejoin(request, record, objects)
    case .status:
      if record.phase == .reserved { try await objects.advance(record, to: .configured) }
    case .sync:
      try await noteStart(of: record, objects)
      if request.enrollment == record.enrollment, record.isCertified != true {
        try? await objects.update(record) { $0.isCertified = true }
      }
      reportMissingNode(of: record)
      if let failure = request.failure, record.host.runsNode {
        try? await objects.reportService(failure: failure, node: request.name)
      }
      guard record.isDisplaced != true else {
        throw EnrollmentError(409, "another host has moved to the address \(record.host.address)")
      }
    case .leave: try await removeServer(of: record)
    case .unregister:
      try await removeServer(of: record)
      if record.host.runsNode { try await objects.deleteNode(name: request.name) }
      try await objects.delete(record)
      logger.notice("removed a host", metadata: ["name": "\(request.name)"])
    }
    let members = try await members()
    var response = HostResponse(
      view: view(members),
      member: record.host.serverID.map { _ in
        directory.serverID(of: record.host).map(members.state) ?? "none"
      })
    if request.action == .status, record.host.runsNode {
      let node = CoreV1.Node(try await objects.node(name: request.name) ?? .null)
      response.nodeNotReady = node.notReadyReason()
      response.nodeAwaitsCloudProvider = node.spec.taints.contains {
        $0.key == "node.cloudprovider.kubernetes.io/uninitialized"
      }
    }
    if [.status, .sync].contains(request.action) { await labelNode(of: record.host, objects) }
    if request.action == .sync {
      (response.hostCount, response.enrollment) = (hostCount, record.enrollment)
      let marks = reverts.exchange(request.mark, of: request.name)
      (response.mark, response.isReverted) = (marks.mark, marks.isReverted)
      if record.host.serverID == nil { response.viewVersion = try response.view.version() }
    }
    if request.action == .sync, let keys = request.keys {
      guard keys.isValid else { throw EnrollmentError(400, "the public keys are not P-256 keys") }
      response.certificates = try sign(keys, for: record)
    }
    return response
  }

  var hostCount: Int {
    let records = HostObjects.recordKey(host: "")
    return store.base.current().count(from: records, to: records.prefixEnd)
  }

  /// A failure does not fail the request; the host's next sync tries again.
  private func labelNode(of host: HostConfiguration, _ objects: HostObjects) async {
    guard host.runsNode, host.serverID != nil, directory.serverID(of: host) != nil else { return }
    // A read through the API would cost every sync a Raft round.
    let key = Key(resource: "nodes", group: "", namespace: "", name: host.name)
    let label = ["metadata", "labels", HostObjects.controlPlaneLabel].map { Array($0.utf8) }
    if let node = store.base.current().get(key), JSONScan.range(of: label, in: node.value) != nil {
      return
    }
    do { try await objects.labelControlPlane(node: host.name) } catch {
      let failure = ComponentFailure(
        cause: "cannot label the Node \(host.name) as control plane: \(error)",
        remedy: "check that no webhook or policy denies the label")
      logger.warning("\(failure.message)")
      health.set(failure, of: .servers, source: "label", timing: .recurring)
    }
  }

  /// Adds a new server as a learner, which Raft promotes once it has caught up. This happens once,
  /// so a server that an administrator removed stays out.
  private func noteStart(of record: HostRecord, _ objects: HostObjects) async throws {
    guard record.phase != .started else { return }
    if let server = record.host.server {
      guard directory.serverID(of: record.host) != nil else { return }
      let members = try await members()
      if members.membership != nil, !members.staying.contains(server.id) {
        try requireLeader(members)
        try await store.changeMembership(
          .add(
            server: ReplicaID(server.id), host: server.address, port: server.peerPort, votes: true))
      }
    } else if try await objects.node(name: record.host.name) == nil {
      if record.phase == .reserved { try await objects.advance(record, to: .configured) }
      return
    }
    try await objects.advance(record, to: .started)
  }

  /// Returns only when another server leads and no quorum depends on the host's server any more.
  private func removeServer(of record: HostRecord) async throws {
    guard let id = directory.serverID(of: record.host) else { return }
    let members = try await members()
    guard let membership = members.membership else { return }
    try requireLeader(members)
    if members.staying.contains(id) {
      try await store.changeMembership(.remove(server: ReplicaID(id)))
    } else if !membership.isJoint, store.memberID != ReplicaID(id) {
      return
    }
    throw EnrollmentError(503, "server \(id) is being removed")
  }

  private func sign(_ keys: NodePublicKeys, for record: HostRecord) throws -> NodeCertificates {
    let lifetime = try HostFiles(home: home).settings.certificateLifetimeSeconds
    return try NodeCertificates(
      signing: keys, for: record.host, home: home, enrollment: record.enrollment,
      lifetimeSeconds: lifetime)
  }

  private func sharedFiles() throws -> [String: String] {
    var files: [String: String] = [:]
    for name in ClusterPKI.sharedFiles {
      guard let text = try AtomicFile.read("\(home.pkiFolder)/\(name)") else {
        throw EnrollmentError(500, "server \(host.name) lacks pki/\(name); restart its service")
      }
      files[name] = text
    }
    return files
  }
}
