import EtcdStore
import Foundation
import Raft

/// The faults of a torture run on etcd, in turn. Each is healed before the next.
struct EtcdTortureFaults: Sendable {
  private enum Fault: String, CaseIterable {
    case killLeaderAndServer, stopLeader, killEtcd
  }

  let etcd: EtcdCluster
  let servers: TortureServers
  let record: TortureRecord
  var random: SplitMix64

  mutating func run(until end: Int64) async throws {
    var turn = 0
    while true {
      try await Task.sleep(for: .milliseconds(1_000 + random.next(below: 1_000)))
      guard record.now < end else { return }
      guard let leader = await etcd.leader() else { continue }
      let fault = Fault.allCases[turn % Fault.allCases.count]
      let server = random.pick(servers.ids)
      // Longer than an election, so that etcd continues without the member.
      let duration = Duration.milliseconds(2_500 + random.next(below: 1_000))
      turn += 1
      record.fault("\(fault.rawValue): etcd leader \(leader + 1), server \(server)")
      switch fault {
      case .killLeaderAndServer:
        etcd.kill(leader)
        servers.kill(server)
        try await Task.sleep(for: duration)
        try etcd.restart(leader)
        try servers.start(server)
      case .stopLeader:
        etcd.signal(leader, SIGSTOP)
        defer { etcd.signal(leader, SIGCONT) }
        try await Task.sleep(for: duration)
      case .killEtcd:
        for member in etcd.urls.indices { etcd.kill(member) }
        for member in etcd.urls.indices { try etcd.restart(member) }
      }
      record.fault("over")
    }
  }
}
