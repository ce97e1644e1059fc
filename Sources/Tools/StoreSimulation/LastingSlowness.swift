import Raft

/// Slow disks and links that last, in the simulation's units of time.
struct LastingSlowness: Sendable, CustomStringConvertible {
  /// The affected replicas, by their role when the slowness begins.
  enum Victim: CaseIterable, Sendable {
    case leader, follower, all
  }

  /// Each simulated byte of an entry stands for so many on the wire, which keeps the seeds fast.
  static let byteScale: Int = 64
  /// An object of 0.9 MB.
  static let largeValueBytes: Int = 900_000 / byteScale

  var victim: Victim
  /// The duration of each sync of a victim; 0 for a healthy disk.
  var sync: Int = 0
  /// The round trip of each link of a victim; 0 for a healthy link.
  var roundTrip: Int = 0
  /// The bandwidth of each link of a victim, in both directions; nil for no limit.
  var megabitsPerSecond: Int?
  /// Whether small messages wait behind entries, as they do in a router's full queue.
  var hasOneQueue: Bool

  /// Ticks have ten milliseconds, as in production.
  static func time(milliseconds: Int) -> Int { milliseconds * Simulation.tick / 10 }

  init(_ random: inout SimulationRandom) {
    victim = random.pick(Victim.allCases)
    hasOneQueue = random.chance(50)
    let kind = random.next(in: 0...6)
    if kind < 3 || kind == 6 {
      sync = Self.time(milliseconds: random.pick([200, 350, 700, 1_000, 1_300, 2_000]))
    }
    if kind == 3 || kind == 4 || kind == 6 {
      roundTrip = Self.time(milliseconds: random.pick([200, 360, 600, 1_000]))
    }
    if kind == 5 { megabitsPerSecond = random.pick([5, 15]) }
  }

  /// The time in which a link carries simulated bytes.
  func transmissionTime(bytes: Int) -> Int {
    guard let megabitsPerSecond else { return 0 }
    return Self.time(milliseconds: 1) * bytes * Self.byteScale * 8 / (megabitsPerSecond * 1_000)
  }

  /// The limit of a failover whose first write needs a slow replica.
  var failoverTime: Int {
    Self.time(milliseconds: 2_000) + 10 * (sync + roundTrip)
      + 12 * transmissionTime(bytes: Self.largeValueBytes)
  }

  var description: String {
    let unit = Self.time(milliseconds: 1)
    return "\(victim): syncs of \(sync / unit) ms, round trips of \(roundTrip / unit) ms"
      + (megabitsPerSecond.map { ", \($0) Mbit/s" } ?? "")
      + (hasOneQueue ? ", one queue" : "")
  }
}
