import ChangeOwners
import Keyspace
import LogHistory

extension RevertReader {
  /// Returns the owners that would repeat a write which the plan, or an earlier run of it, undoes.
  func healings(after plan: RevertPlan, for request: RevertRequest) async throws -> [Healing] {
    var restored = Set(plan.steps.map(\.reference.prefix))
    let subjects = restored.union(plan.subjects.map(\.prefix)).subtracting(
      plan.skipped.map(\.reference.prefix))
    guard !subjects.isEmpty else { return [] }
    var writes = try await marked(outerWrites(to: subjects, for: request))
    let last = Dictionary(writes.map { ($0.event.key, $0) }) { newest, _ in newest }.values
    if case .undo(let changes) = request { writes = try await marked(changes) }
    let ownership = Ownership(in: source, cluster: cluster)
    let origins = try await ownership.origins(of: Array(last))
    // An object that needs no write was restored by an earlier run, or by its owner.
    for write in last.map(\.event) where origins[write.version]?.author != .owner {
      if write.program == "taffrail-revert" || write.isDeletion { restored.insert(write.key) }
    }
    var healings = try await ownership.healings(
      of: writes.filter { restored.contains($0.event.key) }, restored: restored)
    var advisor = UndoAdvisor()
    advisor.disclosure = .masked
    for (index, healing) in healings.enumerated() {
      guard let lasting = healing.lasting else { continue }
      healings[index].undo = try await advisor.undo(
        UndoInquiry(
          lasting, cluster: cluster, field: nil, judge: UndoJudge(source: source, fault: nil)))
    }
    return healings
  }

  /// Returns each program's first and last write to each object since the target, newest first.
  private func outerWrites(to keys: Set<Key>, for request: RevertRequest) async throws -> [Change] {
    let (target, namespace) = request.checkedScope
    let oldest = try await source.moment(.latest).retained.lowerBound
    var query = ChangeQuery(after: target < oldest ? 0 : target, newestFirst: true)
    (query.filter.isExternalOnly, query.filter.includesRoutine) = (true, false)
    (query.filter.namespace, query.filter.resources) = (namespace, Set(keys.map(\.resourceName)))
    var ends: [Key: [String: [Change]]] = [:]
    try await source.forEachPage(query) { page in
      for write in page where keys.contains(write.event.key) {
        let (key, program) = (write.event.key, write.event.program)
        ends[key, default: [:]][program] = (ends[key]?[program] ?? []).prefix(1) + [write]
      }
      return true
    }
    return ends.values.flatMap { $0.values.joined() }.sorted {
      $0.event.revision > $1.event.revision
    }
  }

  /// Servers before 0.6.0 send no marks, which then come from the values.
  private func marked(_ writes: [Change]) async throws -> [Change] {
    var writes = writes
    for (index, write) in writes.enumerated() where write.marks.isEmpty && write.event.isExternal {
      writes[index].marks =
        try await source.lastChange(of: write.event.key, notAfter: write.event.revision)?.marks
        ?? []
    }
    return writes
  }
}
