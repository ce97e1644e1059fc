import ClusterMessages
import EventStore
import Foundation
import KubernetesCore
import Raft

extension ServerStatus {
  /// Describes a replica of the built-in store.
  init(of replica: Replica) async {
    guard let status = await replica.status() else {
      self.init()
      pid = Int64(getpid())
      role = "stopped"
      return
    }
    let membership = status.membership
    self.init(id: status.id, role: status.role.rawValue)
    term = Int64(clamping: status.term)
    leader = Int64(clamping: status.leader)
    commit = Int64(clamping: status.commit)
    applied = Int64(clamping: status.applied)
    lastIndex = Int64(clamping: status.lastIndex)
    revision = Int64(clamping: status.revision)
    checkpoint = Int64(clamping: status.checkpoint)
    logBytes = Int64(status.logBytes)
    keys = Int64(status.keyCount)
    stateBytes = Int64(status.stateBytes)
    stateHash = String(status.stateHash, radix: 16)
    member = membership.state(of: status.id)
    members = membership.servers.map { server in
      var member = Member()
      member.id = Int64(clamping: server.id)
      member.peerAddress = server.address
      member.member = membership.state(of: server.id)
      member.wanted = server.part == .voter ? "voter" : "learner"
      return member
    }
    changing = membership.isJoint
    diskIsFull = status.diskIsFull
    damage = status.damage
    syncMilliseconds = Int64(status.syncMilliseconds)
    peers = status.peers.map { source in
      var peer = Peer()
      peer.id = Int64(clamping: source.id)
      peer.connected = source.connected
      peer.match = Int64(clamping: source.match)
      peer.lag = Int64(clamping: source.lag)
      peer.roundTripMilliseconds = source.roundTripMilliseconds.map { Int64($0) }
      peer.syncMilliseconds = source.syncMilliseconds.map { Int64($0) }
      peer.snapshot = source.snapshot.map { progress in
        var snapshot = Snapshot()
        snapshot.bytes = Int64(clamping: progress.bytes)
        snapshot.totalBytes = Int64(clamping: progress.totalBytes)
        return snapshot
      }
      return peer
    }
  }
}

extension Membership {
  /// Returns the `member` of a server's status.
  func state(of id: ReplicaID) -> String {
    if voters.contains(id) { return "voter" }
    if outgoing.contains(id) || leaving.contains(id) { return "leaving" }
    return learners.contains(id) ? "learner" : "none"
  }
}
