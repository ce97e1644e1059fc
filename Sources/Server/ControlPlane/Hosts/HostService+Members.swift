import ClusterConfiguration
import ClusterMessages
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
    membership?.state(of: ReplicaID(id))
      ?? (staying.contains(id) ? ServerStatus.statelessMember : "none")
  }
}

extension HostService {
  func members() async throws(EnrollmentError) -> HostMembers {
    guard let members = await store.hostMembers(registered: Set(directory.servers.map(\.id))) else {
      throw EnrollmentError(503, "server \(host.name) is stopping")
    }
    return members
  }

  /// Makes the membership follow a server whose address changed. Only the leader can.
  func updatePeerAddress(of server: ClusterView.Server, _ members: HostMembers) async throws {
    guard members.isLeader, let member = members.membership?.server(ReplicaID(server.id)),
      (member.host, member.port) != (server.address, server.peerPort)
    else { return }
    try await store.changeMembership(
      .move(server: member.id, host: server.address, port: server.peerPort))
  }

  /// Makes the membership follow the servers that have changed their addresses without a quorum,
  /// and registered them afterwards.
  func followDirectory() async throws {
    let members = try await members()
    // A join changes the membership before the directory, while its server is stopped.
    for server in directory.servers
    where members.responsive.contains(server.id) && !isAdmitting.load(ordering: .acquiring) {
      try await updatePeerAddress(of: server, members)
    }
  }

  /// Handles `taffrail cluster remove` on etcd, which deletes a stopped server from the directory.
  ///
  /// - Returns: `nil` for any other request.
  func removeStoppedServer(_ body: [UInt8]) async -> (status: Int, body: JSONValue)? {
    let request = (try? JSONValue(parsing: body)).flatMap(MemberRequest.init(json:))
    guard case .change(.remove(let id))? = request, directory[Int(id)] != nil,
      let members = try? await members(), members.membership == nil,
      !members.responsive.contains(Int(id))
    else { return nil }
    do {
      try await objects().modifyDirectory { $0.remove(id: Int(id)) }
      return (200, await store.status().json)
    } catch {
      return (503, ["message": .string("\(error)")])
    }
  }
}
