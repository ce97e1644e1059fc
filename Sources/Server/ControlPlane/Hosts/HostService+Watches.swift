import APIServer
import ClusterConfiguration
import Foundation
import HostEnrollment
import Keyspace
import KubernetesCore

extension HostService {
  /// The stored state of one host that affects its sync.
  private struct HostVersion: Equatable {
    var record: Revision?
    var hasNode: Bool
  }

  /// Starts the watch of a host that passes the checks of a sync. It ends with the enrollment.
  ///
  /// The route is not long-running, so the request frees its seats when the stream begins.
  func watch(_ request: HostRequest) async throws -> NonResourceResponse {
    try requireCluster(of: request)
    let objects = try objects()
    try await ledger.requireCurrent(for: request, server: host.name)
    // Read before the record, so that a removal in between counts as a change.
    let initial = version(ofHost: request.name)
    let runsNode = try await authenticate(request, objects).host.runsNode
    let (name, secret) = (request.name, request.secret)
    return NonResourceResponse(contentType: "application/jsonl") { [self] write in
      try await withTaskExecutorPreference(watches.executor) {
        var known = initial
        try await watches.serve(host: name) { round in
          let latest = version(ofHost: name)
          // The host's sync learns the reason, also that of a failed read.
          if latest.record != known.record,
            (try? await objects.record(name: name))?.isOwned(bySecret: secret) != true
          {
            return false
          }
          var heartbeat = round.heartbeat
          // Only repeated syncs keep the report of a missing Node alive.
          heartbeat.isSyncDue = latest != known || runsNode && !latest.hasNode
          known = latest
          try await write(heartbeat.isSyncDue ? heartbeat.line() : round.line)
          return true
        }
      }
    }
  }

  /// Sends heartbeats until the task is cancelled. Without watches, it does no periodic work.
  func sendHeartbeats(api: APIServer) async {
    let length = Duration.milliseconds(HeartbeatSchedule.roundMilliseconds)
    let origin = ContinuousClock.now + Tick.remaining(of: length) - length * 1.5
    for await _ in watches.arrivals {
      var probes: [HostPort: PeerProbe] = [:]
      defer { for probe in probes.values { probe.cancel() } }
      while await watches.tick(length), !watches.isEmpty {
        let round = Int((.now - origin) / length)
        let isReady = await api.checkReadiness()
        do {
          let view = view(try await members())
          follow(view.servers, with: &probes)
          try watches.send(heartbeat(isReady: isReady, view, probes), round: round)
        } catch {
          // The hosts notice the silence, and check the servers themselves.
          logger.warning("cannot send heartbeats to the hosts: \(error)")
        }
      }
    }
  }

  private func heartbeat(isReady: Bool, _ view: ClusterView, _ probes: [HostPort: PeerProbe]) throws
    -> HostHeartbeat
  {
    let count = hostCount
    let interval = HeartbeatSchedule.stride(hosts: count) * HeartbeatSchedule.roundMilliseconds
    var heartbeat = HostHeartbeat(
      isReady: isReady, intervalMilliseconds: interval, time: Date(),
      viewVersion: try view.version())
    (heartbeat.history, heartbeat.hostCount) = (ledger.place, count)
    heartbeat.mark = isReady ? reverts.mark : nil
    // An election or a short overload must not make all hosts of a large cluster connect to a peer.
    heartbeat.peers = probes.filter { $0.value.passes(tolerating: .milliseconds(interval)) }
      .map(\.key.description).sorted()
    return heartbeat
  }

  private func follow(_ servers: [ClusterView.Server], with probes: inout [HostPort: PeerProbe]) {
    let peers = servers.filter { $0.id != host.serverID }.map(\.apiAddress)
    for address in probes.keys where !peers.contains(address) {
      probes.removeValue(forKey: address)?.cancel()
    }
    for address in peers where probes[address] == nil {
      probes[address] = PeerProbe(address, watches: watches) { [self] response in
        identity.includes(response.cluster)
          && response.history.flatMap { ledger.mark?.position(of: $0) } ?? .current == .current
          && !ServerClocks.isSkewed(offsetSeconds: response.time.timeIntervalSinceNow)
      }
    }
  }

  private func version(ofHost name: String) -> HostVersion {
    let state = store.base.current()
    return HostVersion(
      record: state.get(HostObjects.recordKey(host: name))?.modRevision,
      hasNode: state.get(Key(resource: "nodes", group: "", namespace: "", name: name)) != nil)
  }
}
