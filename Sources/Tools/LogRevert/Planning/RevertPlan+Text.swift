import JSONDocument
import LogHistory

extension RevertPlan {
  private static let changesPerStep: Int = 12

  /// The plan as lines for a terminal. They may contain control characters from objects.
  public var lines: [String] {
    var lines: [String] = []
    func section(_ heading: String, _ items: [String]) {
      if !items.isEmpty { lines += ["", heading] + items.map { "  " + $0 } }
    }
    section("Volume data that will be lost:", dataLoss.map(\.description))
    section("Writes:", steps.flatMap { [Self.heading(of: $0)] + Self.changes(of: $0) })
    section("Deleted by controllers as a result:", cascaded.map(\.description))
    let counts = Dictionary(grouping: controlled, by: \.shortResource).sorted { $0.key < $1.key }
    section(
      "Left to their controllers:",
      counts.isEmpty ? [] : [counts.map { "\($0) (\($1.count))" }.joined(separator: ", ")])
    var general: [String] = []
    if steps.contains(where: { $0.verb == "create" }) {
      general.append("Created objects get new UIDs and creation times, and start without a status.")
    }
    if !withheldResources.isEmpty {
      general.append(
        "Resources that you may not list are left out: \(RevertPlanner.list(withheldResources)).")
    }
    section("Notes:", notes.map(\.description) + general)
    section("Cannot be restored:", skipped.map(\.description))
    section("Conflicts:", conflicts.map(\.description))
    return lines
  }

  private static func heading(of step: Step) -> String {
    let awaited = RevertPlanner.list(step.awaited.map(\.reference.description))
    return "\(step.verb) \(step.reference)"
      + (step.orphansDependents ? ", orphaning its dependents" : "")
      + (awaited.isEmpty ? "" : ", after the deletion of \(awaited)")
  }

  /// The fields that an update changes. The values of a Secret are left out.
  private static func changes(of step: Step) -> [String] {
    guard case .update(_, let old, let new) = step.action else { return [] }
    let changes = ObjectDiff.changes(from: old, to: new).filter {
      !$0.path.contains(ThreeWayMerge.lastApplied)
    }
    let lines = changes.prefix(changesPerStep).map { change in
      if step.reference.resource == "secrets" { return "    \(change.path)" }
      let values = [change.old, change.new].map { $0.map(ChangeSummary.brief) ?? "(none)" }
      return "    \(change.path): \(values[0]) → \(values[1])"
    }
    let hidden = changes.count - lines.count
    return hidden > 0 ? lines + ["    and \(hidden) more fields"] : lines
  }
}
