import ClusterConfiguration
import ClusterMessages
import EtcdStore
import EventStore
import HostEnrollment
import JSONDocument
import Raft

/// The servers of a cluster of hosts, as one of them sees them.
struct HostMembers {
  /// The servers that are not being removed. On etcd, those in the directory.
  var staying: Set<Int>
  /// The Raft leader, or the coordinator on etcd; 0 if there is none.
  var leader: Int
  var isLeader: Bool
  /// The servers that can serve requests. Complete only on the leader.
  var responsive: Set<Int>
  /// Raft's membership; `nil` on etcd.
  var membership: Membership?

  /// Returns the `member` of a server's status.
  func state(of id: Int) -> String {
    membership.map { ServerStatus.member(UInt64(id), $0) }
      ?? (staying.contains(id) ? ServerStatus.statelessMember : "none")
  }
}

extension HostService {
  func members() async throws(EnrollmentError) -> HostMembers {
    switch store {
    case .builtIn(let replica):
      guard let status = await replica.status() else {
        throw EnrollmentError(503, "server \(host.name) is stopping")
      }
      let peers = status.peers.filter { $0.isResponsive && $0.match > 0 && $0.snapshot == nil }
      return HostMembers(
        staying: status.membership.staying, leader: Int(status.leader),
        isLeader: status.role == .leader,
        responsive: Set((peers.map(\.id) + [status.id]).map { Int($0) }),
        membership: status.membership)
    case .etcd(let etcd, _):
      let running = etcd.members.map { Int(clamping: $0.id) }
      return HostMembers(
        staying: Set(directory.servers.map(\.id)), leader: running.first ?? 0,
        isLeader: etcd.isCoordinator, responsive: Set(running), membership: nil)
    }
  }

  /// Makes the membership follow a server whose address changed. Only the leader can.
  func updatePeerAddress(of server: ClusterView.Server, _ members: HostMembers) async throws {
    guard case .builtIn(let replica) = store, members.isLeader,
      let member = members.membership?.server(ReplicaID(server.id)),
      (member.host, member.port) != (server.address, server.peerPort)
    else { return }
    _ = try await replica.changeMembership(
      .move(server: member.id, host: server.address, port: server.peerPort))
  }

  /// Handles `taffrail cluster remove` on etcd, which deletes a stopped server from the directory.
  ///
  /// - Returns: `nil` for any other request.
  func removeStoppedServer(_ body: [UInt8]) async -> (status: Int, body: JSONValue)? {
    guard case .etcd(let etcd, _) = store,
      case .change(.remove(let id))? = (try? JSONValue(parsing: body)).flatMap(
        MemberRequest.init(json:)),
      directory[Int(id)] != nil, !etcd.members.contains(where: { $0.id == id })
    else { return nil }
    do {
      try await objects().modifyDirectory { $0.remove(id: Int(id)) }
      return (200, await store.status())
    } catch {
      return (503, ["message": .string("\(error)")])
    }
  }
}
