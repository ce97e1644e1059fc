/// The deadlines of a work queue's sleeping tasks. Pure.
///
/// A distant deadline keeps its one task, however many nearer deadlines come and go.
struct QueueTimers: Sendable {
  /// In descending order.
  private var deadlines: [Int64] = []

  /// Registers a timer and returns true, unless one already fires by `deadline`.
  mutating func start(for deadline: Int64) -> Bool {
    guard deadline < deadlines.last ?? .max else { return false }
    deadlines.append(deadline)
    return true
  }

  mutating func fired(_ deadline: Int64) {
    if let index = deadlines.lastIndex(of: deadline) { deadlines.remove(at: index) }
  }
}
