import ChangeOwners
import Keyspace
import LogHistory

extension RevertReader {
  /// The newest writes since the target that are examined.
  private static let maximumOwnedWrites: Int = 10_000

  /// Returns the owners that would repeat a write which the plan, or an earlier run of it, undoes.
  func healings(after plan: RevertPlan, for request: RevertRequest) async throws -> [Healing] {
    let written = Set(plan.steps.map(\.reference.prefix))
    let subjects = written.union(plan.subjects.map(\.prefix)).subtracting(
      plan.skipped.map(\.reference.prefix))
    let (target, namespace) = request.checkedScope
    let oldest = try await source.moment(.latest).retained.lowerBound
    var query = ChangeQuery(after: target < oldest ? 0 : target, newestFirst: true)
    (query.filter.isExternalOnly, query.filter.includesRoutine) = (true, false)
    (query.filter.namespace, query.filter.resources) = (
      namespace, Set(subjects.map(\.resourceName))
    )
    guard !subjects.isEmpty else { return [] }
    var writes: [Change] = []
    try await source.forEachPage(query) { page in
      writes += page.filter { subjects.contains($0.event.key) }
      return writes.count < Self.maximumOwnedWrites
    }
    let last = Dictionary(writes.map { ($0.event.key, $0) }) { newest, _ in newest }
    if case .undo(let changes) = request { writes = changes }
    let ownership = Ownership(in: source)
    let origins = try await ownership.origins(of: Array(last.values))
    // An object that needs no write may have been restored by its owner.
    let restored = written.union(
      last.filter { origins[$0.value.event.version]?.author != .owner }.keys
    )
    .filter {
      written.contains($0) || last[$0]?.event.program == "taffrail-revert"
        || last[$0]?.event.isDeletion == true
    }
    return try await ownership.healings(
      of: writes.filter { restored.contains($0.event.key) }, restored: restored)
  }
}
