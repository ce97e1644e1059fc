import ClusterConfiguration
import EventStore
import Foundation
import HostEnrollment
import JSONDocument
import Raft

extension HostService {
  /// Admits a host. This only reserves its name and address; a server becomes a member when it
  /// first runs, so an interrupted join never changes the membership.
  func join(_ request: JoinRequest) async throws -> JoinResponse {
    let objects = try objects()
    try requireLeader(try await self.members())
    try JoinPolicy.authenticate(
      request, token: try await objects.token(id: request.tokenID), now: Date())
    guard !isAdmitting.exchange(true, ordering: .acquiring) else {
      throw EnrollmentError(503, "another host is joining")
    }
    defer { isAdmitting.store(false, ordering: .releasing) }
    let (records, nodes) = (try await objects.records(), try await objects.nodeNames())
    let members = try await members()
    let admission = try JoinPolicy(
      configuration: configuration, records: records, nodes: nodes, members: members.staying,
      directory: directory, now: Date()
    ).admit(request)
    let joining = admission.record.host
    var response = JoinResponse(
      clusterID: String(store.clusterID, radix: 16), view: view(members))
    if joining.serverID != nil {
      response.serverID = joining.serverID
      response.sharedFiles = try sharedFiles()
    } else {
      response.certificates = try request.keys.map { try sign($0, for: joining) }
    }
    for record in admission.released { try await objects.delete(record) }
    if let server = joining.server { try await objects.modifyDirectory { $0.insert(server) } }
    try await objects.save(admission.record)
    logger.notice(
      "admitted a host",
      metadata: [
        "name": "\(joining.name)", "address": "\(joining.address)", "token": "\(request.tokenID)",
        "role": "\(request.isServer ? "server" : "worker")",
      ])
    return response
  }

  /// Serves a request of a host that has joined.
  func respond(to request: HostRequest) async throws -> HostResponse {
    let objects = try objects()
    guard let record = try await objects.record(name: request.name),
      record.isOwned(bySecret: request.secret)
    else {
      throw EnrollmentError(
        403, "this host is not registered in the cluster; run `taffrail reset`, then join again")
    }
    switch request.action {
    case .status:
      if record.phase == .reserved { try await objects.advance(record, to: .configured) }
    case .sync: try await noteStart(of: record, objects)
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
      member: record.host.serverID.map(members.state))
    if request.action == .status, record.host.runsNode {
      response.nodeNotReady = Self.notReadyReason(try await objects.node(name: request.name))
    }
    if request.action == .sync, let keys = request.keys {
      guard keys.isValid else { throw EnrollmentError(400, "the public keys are not P-256 keys") }
      response.certificates = try sign(keys, for: record.host)
    }
    return response
  }

  /// Adds a new server as a learner, which Raft promotes once it has caught up. This happens once,
  /// so a server that an administrator removed stays out.
  private func noteStart(of record: HostRecord, _ objects: HostObjects) async throws {
    guard record.phase != .started else { return }
    if let server = record.host.server {
      let members = try await members()
      if case .builtIn(let replica) = store, !members.staying.contains(server.id) {
        try requireLeader(members)
        _ = try await replica.changeMembership(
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
    guard let id = record.host.serverID, case .builtIn(let replica) = store else { return }
    let members = try await members()
    try requireLeader(members)
    if members.staying.contains(id) {
      _ = try await replica.changeMembership(.remove(server: ReplicaID(id)))
    } else if members.membership?.isJoint == false, store.memberID != ReplicaID(id) {
      return
    }
    throw EnrollmentError(503, "server \(id) is being removed")
  }

  private func sign(_ keys: NodePublicKeys, for host: HostConfiguration) throws -> NodeCertificates
  {
    let lifetime = try ClusterConfiguration.load(hostHome: home).certificateLifetimeSeconds
    return try NodeCertificates(signing: keys, for: host, home: home, lifetimeSeconds: lifetime)
  }

  private func sharedFiles() throws -> [String: String] {
    var files: [String: String] = [:]
    for name in ClusterPKI.sharedFiles {
      guard let text = try AtomicFile.read("\(home.pkiFolder)/\(name)") else {
        throw EnrollmentError(500, "server \(host.name) lacks pki/\(name); restore that file")
      }
      files[name] = text
    }
    return files
  }

  private static func notReadyReason(_ node: JSONValue?) -> String? {
    guard let node else { return "the kubelet has not registered the node" }
    let ready = node.at("status", "conditions")?.arrayValue?.first { $0["type"] == "Ready" }
    guard ready?["status"] != "True" else { return nil }
    return ready?["message"]?.stringValue ?? "the kubelet has not reported the node's status"
  }
}
