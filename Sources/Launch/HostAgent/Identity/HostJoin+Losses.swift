import ClusterConfiguration
import HostEnrollment
import KubernetesCore

extension HostJoin {
  /// The writes that a join gives up, and the question to which the user must agree.
  typealias Loss = (description: String, question: String)

  /// Returns nil if the join loses nothing, or only what a restore or a recovery has given up.
  func loss(joining target: AuthorityResponse, at server: HostPort, _ lastWrite: LastWriteReader)
    async -> Loss?
  {
    guard let own = try? ConfiguredHost(home: home), let cluster = target.cluster else {
      return nil
    }
    let written = own.host.serverID.flatMap { lastWrite(home.serverFolder($0)) }
    let time = written.map { Timestamp(milliseconds: Int64(clamping: $0)).rfc3339() }
    guard own.cluster.id != cluster.id else {
      return loss(of: own, writtenUntil: time, joining: target.history, at: server)
    }
    guard let written, let time else { return nil }
    let census = await ServerCensus(
      of: own.view.servers(including: own.host), authority: own.authority)
    let isAlive = census.hasQuorum(of: own.cluster, own: nil)
    guard isAlive || written > cluster.epoch else { return nil }
    return (
      "This server belongs to cluster \(own.cluster), which "
        + (isAlive ? "has a quorum and may lose it without this server. It has " : "has ")
        + "writes until \(time), and cluster \(cluster) at \(server) lacks those after its "
        + "restore or recovery. The replica is kept.",
      "Move this server to the other cluster?"
    )
  }

  /// Compares two histories with the same cluster ID.
  private func loss(
    of own: ConfiguredHost, writtenUntil time: String?, joining history: HistoryMark?,
    at server: HostPort
  ) -> Loss? {
    let standing = HostStanding(of: own.host, home: home)
    let replica = time.map { " This host's replica has writes until \($0), and is kept." } ?? ""
    guard standing != .stale else {
      return (
        "The cluster lacks any write that this server accepted after its disk was reverted."
          + replica, "Give up those writes?"
      )
    }
    var seen = own.view.history
    // Release 0.5.0 kept no mark, and let a reverted server disown the others.
    if seen == nil, standing == .disowned, let id = own.host.serverID {
      seen = HistoryMark(cluster: own.cluster.id, voters: [id])
    }
    guard let seen, let history, seen.position(of: history) != .current else { return nil }
    let unknown = seen.voters.filter { !history.voters.contains($0) }.map { "server \($0)" }
    return (
      "The history at \(server) has no record of \(unknown.joined(separator: " or ")). If that "
        + "disk was reverted, it lacks every write since before they joined, and the pods that it "
        + "does not know will stop. To keep those, join through another server." + replica,
      "Move this host to the older history?"
    )
  }
}
