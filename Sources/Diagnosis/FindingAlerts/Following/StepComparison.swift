import ClusterChecks
import JSONDocument
import Keyspace
import LogHistory

/// Finds the harm of a step's writes, and the write that did each part of it.
struct StepComparison {
  struct Effect: Sendable {
    var finding: Finding
    var write: LoggedEvent
  }

  /// The writes to one object, oldest first.
  struct History {
    var object: Subject
    var writes: [LoggedEvent]
    /// The write that stands for all, where none of them alone explains a finding.
    var main: LoggedEvent
  }

  /// No bisection begins after this many probes, because each can cost as much as the whole step.
  static let probeLimit: Int = 32

  /// Ordered by their main writes.
  let histories: [History]
  /// The number of further states that were compared.
  private(set) var probeCount: Int = 0
  private let before: ClusterState
  private let after: ClusterState
  private let whole: StateComparison

  init(of writes: [LoggedEvent], from before: ClusterState, to after: ClusterState) {
    (self.before, self.after) = (before, after)
    whole = StateComparison(from: before, to: after)
    histories = Dictionary(grouping: writes, by: \.key).compactMap { key, writes in
      guard let object = Subject(key),
        let main = writes.first(where: \.isDeletion) ?? writes.last(where: \.isEdit) ?? writes.last
      else { return nil }
      return History(object: object, writes: writes, main: main)
    }.sorted { $0.main.revision < $1.main.revision }
  }

  mutating func losses(in history: History) -> [Effect] {
    effects(in: history) { $0.losses(through: history.object) }.filter {
      // An autoscaler brings a site back when it is needed.
      $0.finding.kind != .siteLost || $0.write.isDeletion
        || $0.write.isEdit && !$0.write.isByAutoscaler
    }
  }

  /// Returns the new findings of an edited object and of the workloads that depend on it.
  mutating func findings(in history: History) -> [Effect] {
    guard history.main.isEdit else { return [] }
    return effects(in: history) { $0.findings(through: history.object) }.map {
      $0.write.isEdit ? $0 : Effect(finding: $0.finding, write: history.main)
    }
  }

  /// Bisects the object's versions, each beside the last versions of all other objects.
  private mutating func effects(in history: History, _ find: (StateComparison) -> [Finding])
    -> [Effect]
  {
    let (writes, findings) = (history.writes, find(whole))
    guard !findings.isEmpty else { return [] }
    guard writes.count > 1, probeCount < Self.probeLimit else {
      let write = likeliestWrite(in: history)
      return findings.map { Effect(finding: $0, write: write) }
    }
    var known: [Int: Set<Finding.Identity>] = [:]
    func shows(_ finding: Finding, afterFirst count: Int) -> Bool {
      if let found = known[count] { return found.contains(finding.identity) }
      let version = count == 0 ? before.object(history.object) : writes[count - 1].object
      let state = after.replacing([history.object: version])
      let found = Set(find(StateComparison(from: before, to: state)).map(\.identity))
      known[count] = found
      probeCount += 1
      return found.contains(finding.identity)
    }
    return findings.map { finding in
      guard !shows(finding, afterFirst: 0) else {
        return Effect(finding: finding, write: history.main)
      }
      var (without, with) = (0, writes.count)
      while with - without > 1 {
        let middle = (without + with) / 2
        if shows(finding, afterFirst: middle) { with = middle } else { without = middle }
      }
      // The removal of the last finalizer only completes the first deletion.
      let write = writes[with - 1]
      return Effect(finding: finding, write: write.isDeletion ? history.main : write)
    }
  }

  /// Returns the deletion, the last edit that began a generation, or else the main write.
  private func likeliestWrite(in history: History) -> LoggedEvent {
    guard history.writes.count > 1, !history.main.isDeletion else { return history.main }
    let generations = ([before.object(history.object)] + history.writes.map(\.object)).map {
      $0?.meta.generation
    }
    let last = history.writes.indices.last {
      history.writes[$0].isEdit && generations[$0] != generations[$0 + 1]
    }
    return last.map { history.writes[$0] } ?? history.main
  }
}

extension LoggedEvent {
  var isEdit: Bool { isExternal && provenance.subresource != "status" }

  /// Without the values, little else counts as routine.
  var isByAutoscaler: Bool {
    var header = self
    header.value = []
    return Change(event: header, previous: nil).isRoutine
  }
}
