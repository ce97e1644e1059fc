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

  /// Ordered by their main writes.
  let histories: [History]
  private let before: ClusterState
  private let checks: IncrementalChecks
  private let whole: StateComparison

  /// - Parameter checks: They have applied `writes` to `before`.
  init(of writes: [LoggedEvent], from before: ClusterState, to checks: IncrementalChecks) {
    (self.before, self.checks) = (before, checks)
    whole = StateComparison(from: before, to: checks.state)
    histories = Dictionary(grouping: writes, by: \.key).compactMap { key, writes in
      guard let object = Subject(key),
        let main = writes.first(where: \.isDeletion) ?? writes.last(where: \.isEdit) ?? writes.last
      else { return nil }
      return History(object: object, writes: writes, main: main)
    }.sorted { $0.main.revision < $1.main.revision }
  }

  func losses(in history: History) -> [Effect] {
    effects(in: history) { $0.losses(through: history.object) }.filter {
      // An autoscaler brings a site back when it is needed.
      $0.finding.kind != .siteLost || $0.write.isDeletion
        || $0.write.isEdit && !$0.write.isByAutoscaler
    }
  }

  /// Returns the new findings of an edited object and of the workloads that depend on it.
  func findings(in history: History) -> [Effect] {
    guard history.main.isEdit else { return [] }
    return effects(in: history) { $0.findings(through: history.object) }.map {
      $0.write.isEdit ? $0 : Effect(finding: $0.finding, write: history.main)
    }
  }

  /// Bisects the object's versions, each beside the last versions of all other objects.
  private func effects(in history: History, _ find: (StateComparison) -> [Finding]) -> [Effect] {
    let writes = history.writes
    var known: [Int: Set<Finding.Identity>] = [:]
    func shows(_ finding: Finding, afterFirst count: Int) -> Bool {
      if let found = known[count] { return found.contains(finding.identity) }
      let value: [UInt8]? =
        count == 0
        ? before.object(history.object)?.serialized()
        : writes[count - 1].kind == .put ? writes[count - 1].value : nil
      let state = checks.state(setting: history.main.key, to: value)
      let found = Set(find(StateComparison(from: before, to: state)).map(\.identity))
      known[count] = found
      return found.contains(finding.identity)
    }
    return find(whole).map { finding in
      guard writes.count > 1, !shows(finding, afterFirst: 0) else {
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
