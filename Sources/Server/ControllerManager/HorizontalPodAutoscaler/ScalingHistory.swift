import KubernetesCore

/// What an autoscaler wanted and did lately, by which it is kept from wavering. Pure.
struct ScalingHistory: Equatable {
  struct Recommendation: Equatable {
    var replicas: Int
    var time: Timestamp
  }

  struct Change: Equatable {
    /// How many more, or how many fewer.
    var replicas: Int
    var time: Timestamp
  }

  private(set) var recommendations: [Recommendation] = []
  private(set) var additions: [Change] = []
  private(set) var removals: [Change] = []

  mutating func recommend(_ replicas: Int, at time: Timestamp, keepingSeconds: Int64) {
    recommendations.removeAll { $0.time.adding(seconds: keepingSeconds) < time }
    recommendations.append(Recommendation(replicas: replicas, time: time))
  }

  /// - Parameter keepingSeconds: the longest period that any rule looks back.
  mutating func change(from old: Int, to new: Int, at time: Timestamp, keepingSeconds: Int64) {
    additions.removeAll { $0.time.adding(seconds: keepingSeconds) < time }
    removals.removeAll { $0.time.adding(seconds: keepingSeconds) < time }
    if new > old { additions.append(Change(replicas: new - old, time: time)) }
    if new < old { removals.append(Change(replicas: old - new, time: time)) }
  }

  /// What was wanted within so many seconds.
  func wanted(withinSeconds seconds: Int64, of time: Timestamp) -> [Int] {
    recommendations.filter { $0.time.adding(seconds: seconds) > time }.map(\.replicas)
  }

  /// How many there were so many seconds ago.
  func replicas(before current: Int, seconds: Int64, now: Timestamp) -> Int {
    func sum(_ changes: [Change]) -> Int {
      changes.filter { $0.time.adding(seconds: seconds) > now }.reduce(0) { $0 + $1.replicas }
    }
    return current - sum(additions) + sum(removals)
  }
}
