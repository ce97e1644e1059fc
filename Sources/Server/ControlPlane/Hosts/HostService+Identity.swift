import ClusterConfiguration
import ComponentHealth
import Foundation
import HostEnrollment
import Keyspace
import KubernetesCore

extension HostService {
  /// Returns the record of the host that sent `request`.
  ///
  /// - Throws: 403 unless the request has the secret of the name's current enrollment.
  func authenticate(_ request: HostRequest, _ objects: HostObjects) async throws -> HostRecord {
    // Read before the record, so that a join in between does not look like a removal.
    let enrollment = EnrollmentID(secret: request.secret)
    let isKnown = ledger.has(enrollment, as: request.name)
    let record = try await objects.record(name: request.name)
    if let record, record.isOwned(bySecret: request.secret) {
      // After a failure, the host's next request tries again.
      try? await ledger.add([record])
      return record
    }
    let staying = try await members().staying
    throw EnrollmentRules.rejection(
      known: isKnown ? enrollment : nil,
      hasRecord: record != nil, hasNode: try await objects.node(name: request.name) != nil,
      isMember: request.serverID.map { staying.contains($0) && directory[$0]?.name == request.name }
        ?? false)
  }

  /// Throws unless a join has a valid token, or the secret of the name's current enrollment.
  func authenticate(_ request: JoinRequest, _ objects: HostObjects) async throws {
    guard !request.hasToken else {
      return try JoinPolicy.authenticate(
        request, token: try await objects.token(id: request.tokenID), now: Date())
    }
    guard let own = try await objects.record(name: request.host.name),
      own.isOwned(bySecret: request.hostSecret)
    else { throw EnrollmentError.unknownHost(request) }
    // A clone with all identifiers of its original looks to itself like a host with a new address.
    if request.clusterID == identity.id, own.isDisplaced != true,
      own.host.address != request.host.address, await Self.responds(own.host)
    {
      throw EnrollmentError.tokenRequired(
        isServer: request.isServer,
        because:
          "\(own.host.name) still responds at \(own.host.address), and this machine may be a clone")
    }
  }

  /// Reports a running host whose Node was deleted. A kubelet registers only when it starts.
  func reportMissingNode(of record: HostRecord) {
    let name = record.host.name
    let key = Key(resource: "nodes", group: "", namespace: "", name: name)
    guard record.host.runsNode, record.phase == .started else { return }
    let failure = ComponentFailure(
      cause: "the host \(name) is running, but its Node was deleted",
      remedy: "restart its service to register it again, or run `taffrail reset` there")
    if store.base.current().get(key) == nil {
      health.set(failure, of: .hostService, source: "node", timing: .recurring)
    } else if health.failure(of: .hostService) == failure {
      health.set(nil, of: .hostService, source: "node")
    }
  }

  /// Throws while the machine of `record` runs, or may. The client repeats a 503.
  func requireStopped(_ record: HostRecord, _ objects: HostObjects) async throws {
    let name = record.host.name
    let running = EnrollmentError(
      409,
      "\(name) is running on another machine, or did seconds ago. To move \(name) here, switch that "
        + "machine off and repeat the command. If this is a copy, give it a new name with --name")
    if let id = directory.serverID(of: record.host), try await members().responsive.contains(id) {
      throw running
    }
    guard CoreV1.Node(try await objects.node(name: name) ?? .null).isReady else { return }
    let start = ContinuousClock.now
    let version = try await objects.lease(node: name)?.meta.resourceVersion ?? ""
    let verdict = leases.withLock {
      $0.observe(node: name, version: version, now: .now, readTime: .now - start)
    }
    switch verdict {
    case .silent: return
    case .renewed: throw running
    case .undecided:
      throw EnrollmentError.inProgress("checking whether \(name) runs on another machine")
    }
  }
}
