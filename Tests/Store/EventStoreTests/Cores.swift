import Keyspace
import Raft

@testable import EventStore

/// Three cores that talk directly: each persists at once, unless told otherwise.
struct Cores {
  var cores: [ReplicaID: ReplicaCore] = [:]
  var completions: [ReplicaID: [ReplicaActions.Completion]] = [:]
  var barriers: [ReplicaID: [ReplicaActions.BarrierCompletion]] = [:]
  var changes: [ReplicaID: [ReplicaActions.MembershipCompletion]] = [:]
  /// These never finish a write.
  var stalledDisks: Set<ReplicaID> = []
  /// Messages to these are lost.
  var unreachable: Set<ReplicaID> = []

  init(_ ids: ClosedRange<ReplicaID> = 1...3) {
    for id in ids {
      cores[id] = ReplicaCore(
        configuration: .init(
          raft: RaftConfiguration(
            id: id, peers: Array(ids), electionTicks: 10, heartbeatTicks: 2, seed: id),
          deadlineTicks: 100, resendTicks: 20, maximumPending: 4, seed: id),
        hardState: HardState(), snapshotIndex: 0, snapshotTerm: 0, entries: [], applied: 0,
        appliedTerm: 0, keyspace: KeyspaceState())
    }
  }

  mutating func input(_ id: ReplicaID, _ body: (inout ReplicaCore) -> Void) {
    guard var core = cores.removeValue(forKey: id) else { return }
    body(&core)
    cores[id] = core
    settle()
  }

  mutating func settle() {
    var isQuiet = false
    while !isQuiet {
      isQuiet = true
      for id in cores.keys.sorted() {
        guard let actions = cores[id]?.takeActions(), !actions.isEmpty else { continue }
        isQuiet = false
        completions[id, default: []] += actions.completions
        barriers[id, default: []] += actions.barriers
        changes[id, default: []] += actions.changes
        let persist = stalledDisks.contains(id) ? nil : actions.persist
        if let last = persist?.entries.last {
          cores[id]?.persisted(index: last.index, term: last.term)
        }
        if persist?.needsSync == true { cores[id]?.synced(batches: 1, milliseconds: 0) }
        for message in actions.messages + (persist?.messages ?? [])
        where !unreachable.contains(message.to) && !unreachable.contains(id) {
          cores[message.to]?.receive(message.message, from: id)
        }
      }
    }
  }

  mutating func tick(_ count: Int) {
    for _ in 0..<count {
      for id in cores.keys.sorted() where !unreachable.contains(id) {
        input(id) { $0.tick() }
      }
    }
  }

  mutating func elect(_ id: ReplicaID) {
    input(id) { $0.campaign() }
    precondition(cores[id]?.raft.status.role == .leader)
    tick(3)
  }
}
