import JSONDocument

@testable import Scheduler

extension SchedulerState {
  /// Runs steps until one has a decision on a single pod.
  mutating func next(now: Int64) -> Attempt? {
    while let step = step(now: now) {
      if case .pods(let attempts) = step, let first = attempts.first { return first }
    }
    return nil
  }
}

extension ClusterSnapshot {
  /// The existing nodes by name.
  var existing: [SchedulingNode] { nodes.sorted.map { nodes.slots[$0] } }
}

/// Parses a JSON literal of a test.
func json(_ text: String) -> JSONValue {
  do {
    return try JSONValue(parsing: text)
  } catch {
    preconditionFailure("invalid JSON in a test: \(error): \(text)")
  }
}
