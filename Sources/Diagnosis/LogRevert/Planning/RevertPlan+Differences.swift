import JSONDocument
import LogHistory

extension RevertPlan {
  /// Every way in which the objects differ from the target, other than those in `tolerated`.
  ///
  /// A plan depends only on the target and the present, so one that is made after a revert holds
  /// exactly what the revert has not restored.
  public var differences: [Remark] {
    let pending = steps.filter { !$0.isSafeguard && !$0.awaitsBinding }
    return pending.map { Remark(reference: $0.reference, text: Self.difference(behind: $0)) }
      + conflicts + skipped
  }

  /// The differences in `tolerated` that concern more than finished work.
  package var lastingDifferences: [Remark] {
    tolerated.filter { !FinishedWork.resources.contains($0.reference.resource) }
  }

  private static func difference(behind step: Step) -> String {
    switch step.action {
    case .create: return "is missing"
    case .delete: return "still exists"
    case .adopt(_, let owners):
      return "lacks its owner " + owners.map { "\($0.kind) \($0.name)" }.joined(separator: ", ")
    case .update(_, let old, let new):
      let paths = ObjectDiff.changes(from: old, to: new).map(\.path)
      return "differs in "
        + (paths.isEmpty ? "metadata.managedFields" : paths.joined(separator: ", "))
    }
  }
}
