import ChangeOwners
import JSONDocument
import LogHistory

extension RevertPlan {
  private static let changesPerStep: Int = 12

  /// The plan as lines for a terminal. They may contain control characters from objects.
  public var lines: [String] {
    var lines: [String] = []
    func section(_ heading: String, _ items: [String]) { lines += Self.section(heading, items) }
    section("Volume data that will be lost:", dataLoss.map(\.description))
    section("Writes:", steps.flatMap { [Self.heading(of: $0)] + Self.changes(of: $0) })
    section("Deleted by controllers as a result:", cascaded.map(\.description))
    section("Consequences in a fork:", forecast.consequences)
    section("Rejected in a fork:", forecast.rejections.map(\.description))
    section("Still different in a fork:", forecast.differences.map(\.description))
    section("Not simulated in the fork:", forecast.notSimulated)
    let counts = Dictionary(grouping: controlled, by: \.shortResource).sorted { $0.key < $1.key }
    section(
      "Left to their controllers:",
      counts.isEmpty ? [] : [counts.map { "\($0) (\($1.count))" }.joined(separator: ", ")])
    var general: [String] = []
    if steps.contains(where: { $0.verb == "create" }) {
      general.append(
        "Created objects get new UIDs and creation times, and an empty status subresource.")
    }
    if !withheldResources.isEmpty {
      general.append(
        "Resources that \(withholding) are left out: \(RevertPlanner.list(withheldResources)).")
      if steps.contains(where: { $0.verb == "delete" }) {
        general.append("A deletion also removes any dependents among them.")
      }
    }
    section("Notes:", notes.map(\.description) + general + forecast.limits)
    section("Left different from the target:", tolerated.map(\.description))
    section("Cannot be restored:", skipped.map(\.description))
    section("Owners that will put this back:", healings.flatMap(Self.lines))
    section("Conflicts:", conflicts.map(\.description))
    return lines
  }

  /// The differences from the target as lines for a terminal, for a plan made after a revert.
  public var comparisonLines: [String] {
    let withheld = withheldResources.isEmpty ? [] : [RevertPlanner.list(withheldResources)]
    return Self.section("Not compared, because \(withholding) them:", withheld)
      + Self.section("Left different from the target:", tolerated.map(\.description))
      + Self.section("Not restored:", differences.map(\.description))
  }

  private static func section(_ heading: String, _ items: [String]) -> [String] {
    items.isEmpty ? [] : ["", heading] + items.map { "  " + $0 }
  }

  private static func lines(of healing: Healing) -> [String] {
    let commands = [
      ("Pause", healing.pause), ("Resume", healing.resume),
      ("To undo it at its source", healing.undo?.command),
    ]
    return ["\(healing.owner) \(healing.effect)."]
      + commands.compactMap { title, command in command.map { "  \(title): \($0)" } }
      + (healing.undo?.notes ?? []).map { "  " + $0 }
  }

  private static func heading(of step: Step) -> String {
    let awaited = RevertPlanner.list(step.awaited.map(\.reference.description))
    return "\(step.verb) \(step.reference)"
      + (step.orphansDependents ? ", orphaning its dependents" : "")
      + (step.removesProtection ? ", in place of the terminating claim; its pods keep running" : "")
      + (step.awaitsBinding ? ", after its claim is bound" : "")
      + (awaited.isEmpty ? "" : ", after the deletion of \(awaited)")
  }

  /// The fields that an update changes. The values of a Secret are left out.
  private static func changes(of step: Step) -> [String] {
    if case .adopt(_, let owners) = step.action {
      return owners.map { "    metadata.ownerReferences: add \($0.kind) \($0.name)" }
    }
    guard case .update(_, let old, let new) = step.action else { return [] }
    if old == new { return ["    metadata.managedFields: return the fields to their managers"] }
    let changes = ObjectDiff.changes(from: old, to: new).filter {
      !$0.path.contains(ThreeWayMerge.lastApplied)
    }
    let lines = changes.prefix(changesPerStep).map { change in
      if step.reference.resource == "secrets" { return "    \(change.path)" }
      let shown = Disclosure.masked.presenting(change, in: [old, new])
      let values = [shown?.old, shown?.new].map { $0.map(ChangeSummary.brief) ?? "(none)" }
      return "    \(change.path): \(values[0]) → \(values[1])"
    }
    let hidden = changes.count - lines.count
    return hidden > 0 ? lines + ["    and \(hidden) more fields"] : lines
  }
}
