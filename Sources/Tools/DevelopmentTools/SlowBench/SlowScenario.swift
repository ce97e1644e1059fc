/// A row of `bench slow`.
struct SlowScenario: Sendable {
  /// The build that leads a cluster of two builds. It runs on all servers but the last.
  enum MixedLeader: Sendable { case old, new }

  /// The longest first, so that the short ones fill the end of a concurrent run.
  static let all: [SlowScenario] =
    SlowFault.allCases.map { SlowScenario(name: $0.rawValue, fault: $0) } + [
      SlowScenario(name: "sync-single", fault: .syncAll, servers: 1),
      SlowScenario(name: "healthy"),
      SlowScenario(name: "old-leader", mixedLeader: .old),
      SlowScenario(name: "new-leader", mixedLeader: .new),
    ]

  var name: String
  var fault: SlowFault?
  var servers: Int = 3
  var mixedLeader: MixedLeader?

  var killsLeader: Bool { servers > 1 }

  /// Returns the executable of each server.
  func binaries(new: String, old: String) -> [String] {
    let (leading, last) =
      switch mixedLeader {
      case .old: (old, new)
      case .new: (new, old)
      case nil: (new, new)
      }
    return Array(repeating: leading, count: servers - 1) + [last]
  }
}
