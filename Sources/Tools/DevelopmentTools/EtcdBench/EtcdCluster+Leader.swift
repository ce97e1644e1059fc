import EtcdStore

extension EtcdCluster {
  /// Returns the index of the leader; `nil` during an election.
  func leader() async -> Int? {
    for (index, url) in urls.enumerated() {
      guard let configuration = try? EtcdConfiguration(servers: [url], prefix: "/") else {
        continue
      }
      if await StoredCluster(configuration).isConnectedToLeader() { return index }
    }
    return nil
  }
}
