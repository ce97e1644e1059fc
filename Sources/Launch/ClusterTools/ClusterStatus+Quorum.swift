import ClusterMessages

extension ClusterStatus {
  /// The voters in the most current response, and those of them that respond.
  var voters: (all: [Int], responding: [Int]) {
    let responding = replicas.filter { $0.answer != nil }
    let newest = responding.max { $0.answer?.applied ?? 0 < $1.answer?.applied ?? 0 }
    let all = ((leader ?? newest)?.answer?.voters ?? []).map { Int($0) }
    return (all, all.filter { id in responding.contains { $0.id == id } })
  }

  /// Explains the lack of a leader. It names `cluster recover` only if nothing shows a quorum.
  var leaderlessNote: String {
    let (all, responding) = voters
    for response in replicas.compactMap(\.answer) {
      guard let id = response.leader, response.peer(id)?.connected == true,
        !responding.contains(Int(id))
      else { continue }
      return "server \(id) leads, but does not respond to this command; check its API address"
    }
    guard responding.count > all.count / 2 else {
      return "no leader: writes need a quorum of voters. If quorum is permanently lost, run "
        + "`taffrail cluster recover` on a surviving server"
    }
    return "no leader: a quorum responds (\(responding.count) of \(all.count) voters), so wait "
      + "for the election. If this lasts, check the servers' disks, peer ports and logs"
  }
}
