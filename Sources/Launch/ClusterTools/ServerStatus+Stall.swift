import ClusterMessages

extension ServerStatus {
  /// The sync time from which a disk counts as stalled: five times the slowest that is supported.
  static let stallMilliseconds: Int64 = 10_000

  /// The voters with stalled disks, if the others are no quorum; otherwise empty.
  ///
  /// Such a cluster keeps its leader and serves reads, but commits no write.
  public var votersStallingWrites: [Int64] {
    let voters = voters
    let stalled = voters.filter { voter in
      let time = voter == id ? syncMilliseconds : peer(voter)?.syncMilliseconds
      return time ?? 0 >= Self.stallMilliseconds
    }
    let working = voters.count { voter in
      !stalled.contains(voter) && (voter == id || peer(voter)?.connected == true)
    }
    return working > voters.count / 2 ? [] : stalled
  }
}

extension ClusterStatus {
  /// Explains why the leader commits no write; nil unless stalled disks leave it no quorum.
  public var stallNote: String? {
    guard let response = leader?.answer, !response.votersStallingWrites.isEmpty else { return nil }
    let servers = response.votersStallingWrites.map(response.label(ofServer:))
    return "no write commits, because a quorum needs a stalled disk; check the disks of "
      + servers.joined(separator: ", ")
  }
}
