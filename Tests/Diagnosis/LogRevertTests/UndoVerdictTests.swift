import JSONDocument
import KubernetesCore
import LogHistory
import Testing

@testable import LogRevert

struct UndoVerdictTests {
  /// Judges the deletion of one object, which owns the others.
  private func verdict(
    deleting path: String, owning dependents: [String] = [],
    claims: UndoVerdict.ClaimVisibility = .all
  ) -> UndoVerdict {
    var input = RevertInput()
    (input.overwrites, input.isByOwner) = (true, true)
    input.subjects = [subject(path, was: nil, wrote: "", now: "")]
    let owned = "'metadata':{'uid':'new','ownerReferences':[{'uid':'old','controller':true}]}"
    var cluster = ClusterObjects()
    for each in input.subjects + dependents.map({ subject($0, was: nil, now: owned) }) {
      cluster.present[each.reference] = each.current
    }
    var plan = RevertPlanner.plan(input)
    plan.addCascade(in: cluster)
    return UndoVerdict(plan, objects: cluster.present, claims: claims)
  }

  @Test(arguments: [
    ("configmaps/a", [String](), nil as String?),
    ("servicemonitors.monitoring.coreos.com/a", [], nil),
    ("deployments.apps/a", ["reports.example.com/a"], nil),
    ("persistentvolumeclaims/a", [], "would delete persistentvolumeclaims/shop/a"),
    (
      "statefulsets.apps/a", ["persistentvolumeclaims/b"],
      "would delete persistentvolumeclaims/shop/b"
    ),
    ("databases.example.com/a", [], "would delete databases/shop/a, which may hold data"),
    ("namespaces/a", [], "would delete namespaces/a"),
  ])
  func aTargetThatMayLoseDataGetsNoCommand(path: String, dependents: [String], objection: String?) {
    #expect(verdict(deleting: path, owning: dependents).objection == objection)
  }

  @Test func unreadableClaimsCountAsAPossibleLoss() {
    #expect(
      verdict(deleting: "configmaps/a", claims: .insufficient).objection
        == "may delete claims, which you may not list")
  }

  @Test func onlyAFaultThatRemainsInTheCopyWithholdsTheCommand() {
    var verdict = verdict(deleting: "configmaps/a")
    #expect(verdict.objection == nil && verdict.notes().first?.hasPrefix("Untested") == true)
    verdict.healing = .heals
    #expect(verdict.objection == nil && verdict.notes().first?.hasPrefix("Rehearsed") == true)
    verdict.healing = .remains
    #expect(verdict.objection == "would not end the fault")
  }
}
