import ClusterConfiguration
import HostEnrollment
import TestSupport

/// Applies the rules of enrollments and marks to hosts that are reverted, cloned, removed and cut
/// off. Raft is reduced to its result: the intact members share one state.
struct EnrollmentSimulation {
  /// A broken rule, which the invariants must detect.
  enum Mutant: CaseIterable { case unknownIsRemoved, marksAreIgnored, marksOutliveRestores }

  private struct Store {
    var cluster: ClusterIdentity = ClusterIdentity(id: 1)
    var members: Set<Int> = []
    var voted: Set<Int> = []
    var records: [Int: EnrollmentID] = [:]
    var known: Set<EnrollmentID> = []
  }

  private struct Disk {
    var name: Int
    var enrollment: EnrollmentID
    var cluster: ClusterIdentity
    var serverID: Int?
    /// Nil on a worker, and on a server that follows the quorum.
    var detached: Store?
    var seen: HistoryMark?
    var isStale: Bool = false
    var isDisowned: Bool = false
  }

  private let key: HistoryKey = HistoryKey(authorityKey: "key")
  private let mutant: Mutant?
  private var random: SplitMix64
  private var live: Store = Store()
  private var disks: [Disk] = []
  private var snapshots: [(machine: Int, disk: Disk, store: Store)] = []
  /// The machines on the far side of a partition.
  private var cutOff: Set<Int> = []
  private(set) var violations: Set<String> = []

  init(seed: UInt64, mutant: Mutant? = nil) {
    (random, self.mutant) = (SplitMix64(seed: seed), mutant)
    join(name: 0, asServer: true)
    for _ in 0..<40 {
      let machine = random.next(below: disks.count)
      snapshots.append((machine, disks[machine], disks[machine].detached ?? live))
      act(on: random.next(below: disks.count))
      synchronize()
    }
  }

  private mutating func act(on machine: Int) {
    let snapshot = random.pick(snapshots)
    var old = snapshot.disk
    if old.serverID != nil { old.detached = snapshot.store }
    switch random.next(below: 12) {
    case 0...3: join(name: random.next(below: 6), asServer: random.next(below: 3) > 0)
    case 4: remove(name: disks[machine].name)
    case 5...7: if keepsQuorum(without: snapshot.machine) { disks[snapshot.machine] = old }
    // A clone that its machine record does not tell from the original.
    case 8: if old.detached?.voted != live.voted { disks.append(old) }
    case 9: if random.next(below: 3) == 0 { restore(snapshot.store) }
    default: cutOff = random.pick([[], Set(disks.indices.filter { _ in random.next() % 3 == 0 })])
    }
  }

  private var intact: [Int] {
    disks.indices.filter { disks[$0].serverID != nil && disks[$0].detached == nil }
  }

  private func keepsQuorum(without machine: Int) -> Bool {
    intact.count { $0 != machine } > live.members.count / 2
  }

  private mutating func join(name: Int, asServer: Bool) {
    guard live.records[name] == nil else { return }
    let enrollment = EnrollmentID(secretHash: String(random.next()))
    var disk = Disk(name: name, enrollment: enrollment, cluster: live.cluster)
    live.records[name] = enrollment
    live.known.insert(enrollment)
    if asServer {
      let id = live.voted.count + 1
      disk.serverID = id
      live.members.insert(id)
      live.voted.insert(id)
    }
    disks.append(disk)
  }

  private mutating func remove(name: Int) {
    let own = disks.indices.filter { disks[$0].enrollment == live.records[name] }
    guard own.allSatisfy(keepsQuorum) else { return }
    for machine in own where intact.contains(machine) { disks[machine].detached = live }
    live.members.subtract(
      own.filter { disks[$0].cluster == live.cluster }.compactMap { disks[$0].serverID })
    live.records[name] = nil
  }

  /// Starts a successor on a new machine. The workers that it knows follow.
  private mutating func restore(_ backup: Store) {
    for machine in intact { disks[machine].detached = live }
    live = Store(
      cluster: ClusterIdentity(id: random.next(), epoch: live.cluster.epoch + 1),
      records: backup.records, known: backup.known)
    join(name: 100 + disks.count, asServer: true)
    for machine in disks.indices
    where disks[machine].serverID == nil && !disks[machine].isDisowned
      && live.records[disks[machine].name] == disks[machine].enrollment
    {
      disks[machine].cluster = live.cluster
    }
  }

  /// Returns the state that a machine serves; nil if it runs no server or lacks a quorum.
  private func served(by machine: Int) -> Store? {
    let own = disks[machine]
    let store = own.detached ?? live
    let peers = disks.indices.filter {
      cutOff.contains($0) == cutOff.contains(machine) && disks[$0].cluster == own.cluster
        && (disks[$0].detached == nil) == (own.detached == nil) && !disks[$0].isStale
        && !disks[$0].isDisowned && disks[$0].serverID != nil
    }
    let voters = store.members.intersection(peers.compactMap { disks[$0].serverID })
    return peers.contains(machine) && voters.count > store.members.count / 2 ? store : nil
  }

  /// Lets every host ask every server that it reaches, twice, and checks the invariants.
  private mutating func synchronize() {
    for server in disks.indices.shuffled(using: &random) + disks.indices {
      guard let store = served(by: server) else { continue }
      for host in disks.indices
      where cutOff.contains(host) == cutOff.contains(server) && disks[host].cluster == store.cluster
      {
        send(from: host, to: server, store)
      }
    }
    for (machine, disk) in disks.enumerated() where disk.cluster == live.cluster {
      let isEnrolled = live.records[disk.name] == disk.enrollment
      if isEnrolled, disk.isDisowned { violations.insert("an enrolled host stops its pods") }
      guard cutOff.isEmpty else { continue }
      if !isEnrolled, !disk.isDisowned { violations.insert("a removed host keeps its pods") }
      if intact.contains(machine), served(by: machine) == nil {
        violations.insert("an intact member does not serve")
      }
      if let store = served(by: machine), store.voted != live.voted {
        violations.insert("a server from the past accepts writes")
      }
    }
  }

  private mutating func send(from host: Int, to server: Int, _ store: Store) {
    let disk = disks[host]
    let place = HistoryMark(
      cluster: mutant == .marksOutliveRestores ? "" : store.cluster.id, voters: store.voted)
    if mutant != .marksAreIgnored, let seen = disk.seen, seen.position(of: place) != .current {
      if key.provesStale(place, by: seen) { disks[server].isStale = true }
    } else if store.records[disk.name] == disk.enrollment {
      guard disk.seen?.voters != place.voters || disk.seen?.cluster != place.cluster else { return }
      disks[host].seen = .newest(seen: disk.seen, received: key.signing(place))
    } else {
      let isKnown = store.known.contains(disk.enrollment) || mutant == .unknownIsRemoved
      let isTaken = store.records[disk.name] != nil
      let error = EnrollmentRules.rejection(
        known: isKnown ? disk.enrollment : nil, hasRecord: isTaken, hasNode: isTaken,
        isMember: false)
      if error.removed == disk.enrollment { disks[host].isDisowned = true }
    }
  }
}
