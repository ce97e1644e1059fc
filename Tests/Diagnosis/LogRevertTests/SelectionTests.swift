import JSONDocument
import KubernetesCore
import Testing

@testable import LogRevert

/// The objects that a revert considers beyond those that the user selected.
struct SelectionTests {
  private static func owned(by owner: String, uid: String) -> String {
    "'metadata':{'uid':'\(uid)','ownerReferences':[{'uid':'\(owner)'}]}"
  }

  private static func names(_ subjects: [RevertSubject]) -> [String] {
    subjects.compactMap(\.reference.name)
  }

  @Test func followsOwnersOnlyThroughDeletedObjects() {
    let all = [
      subject("configmaps/child", was: Self.owned(by: "old", uid: "child"), now: nil),
      subject("secrets/grandchild", was: Self.owned(by: "child", uid: "grandchild"), now: nil),
      subject(
        "secrets/orphan", was: Self.owned(by: "old", uid: "orphan"),
        now: "'metadata':{'uid':'orphan'}"),
      subject("secrets/unrelated", was: Self.owned(by: "orphan", uid: "unrelated"), now: nil),
    ]
    let dependents = Dependents(among: all)
    let deleted = subject("deployments.apps/d", was: "", wrote: .some(nil), now: nil)
    #expect(Self.names(dependents.of([deleted])) == ["child", "grandchild", "orphan"])
    #expect(dependents.of([subject("deployments.apps/d", was: "", wrote: "", now: nil)]).isEmpty)
  }

  @Test(arguments: [("Delete", ["data-db-1"]), ("Retain", [])])
  func findsTheClaimsOfAScaleDown(policy: String, expected: [String]) {
    func spec(_ replicas: Int) -> String {
      "'spec':{'replicas':\(replicas),'volumeClaimTemplates':[{'metadata':{'name':'data'}}],"
        + "'persistentVolumeClaimRetentionPolicy':{'whenScaled':'\(policy)'}}"
    }
    let claims = ["data-db-1", "data-db-x", "data-db-1-0"].map {
      subject("persistentvolumeclaims/\($0)", was: "'metadata':{'uid':'\($0)'}", now: nil)
    }
    let set = subject("statefulsets.apps/db", was: spec(2), wrote: spec(1), now: spec(1))
    #expect(Self.names(Dependents(among: claims).of([set])) == expected)
  }

  @Test func restoresLostHelmObjectsAndNamesOthers() {
    let helm = "'metadata':{'annotations':{'meta.helm.sh/release-namespace':'shop'}}"
    let binding =
      "'subjects':[{'namespace':'shop'}],'roleRef':{'kind':'ClusterRole','name':'bound'}"
    let (roles, bindings) = (
      "clusterroles.rbac.authorization.k8s.io", "clusterrolebindings.rbac.authorization.k8s.io"
    )
    let related = ClusterScopedObjects.related(
      to: "shop", members: [],
      among: [
        subject("\(roles)/lost", was: helm, now: nil),
        subject("\(roles)/later", was: nil, now: helm),
        subject("\(roles)/unchanged", was: helm, now: helm),
        subject("\(roles)/bound", was: "", now: nil), subject("\(roles)/other", was: "", now: nil),
        subject("\(bindings)/lost", was: binding, now: nil),
        subject("\(bindings)/other", was: "'subjects':[{'namespace':'other'}]", now: nil),
      ])
    let plan = RevertPlanner.plan(RevertInput(subjects: related))
    #expect(plan.steps.map(\.reference.description) == ["clusterroles/lost"])
    #expect(
      plan.skipped.map(\.reference.description) == [
        "clusterroles/later", "clusterroles/bound", "clusterrolebindings/lost",
      ])
  }

  @Test func aRunKeepsTheChangesOfOthersBetweenItsWrites() {
    func version(_ a: Int, _ b: Int) -> JSONValue {
      json("{'metadata':{'uid':'u'},'data':{'a':\(a),'b':\(b)}}")
    }
    let net = NetWrite(
      [(version(1, 1), version(2, 1)), (version(2, 9), version(3, 9))], resource: "configmaps")
    #expect(net.before == version(1, 9) && net.after == version(3, 9))
    #expect(net.interference == nil)
    let crossed = NetWrite(
      [(version(1, 1), version(2, 2)), (version(7, 2), version(7, 3))], resource: "configmaps")
    #expect(crossed.before == version(1, 1) && crossed.interference?.fields == ["data.a"])
    #expect(crossed.interference?.before == version(7, 1))
    let created = NetWrite(
      [(nil, version(1, 1)), (version(7, 1), version(7, 2))], resource: "configmaps")
    #expect(created.before == nil && created.interference?.fields == ["data.a"])
    let deleted = NetWrite(
      [(version(1, 1), version(2, 1)), (version(2, 9), nil)], resource: "configmaps")
    #expect(deleted.before == version(1, 9) && deleted.interference == nil)
  }

  @Test func aListOfRevisionsIsReadAsItIsPrinted() {
    #expect(WriteSelection.text(of: [17, 12, 15, 16]) == "12,15-17")
    guard case .revisions(let ranges) = WriteSelection(revisions: "12,15-17") else {
      Issue.record("the list was rejected")
      return
    }
    #expect(ranges == [12...12, 15...17])
    for text in ["", "0", "1,", "3-2", "1-2-3", "a", "-1"] {
      #expect(WriteSelection(revisions: text) == nil, "\(text)")
    }
  }

  @Test func listsEveryDifferenceWithoutValues() {
    let input = RevertInput(subjects: [
      subject("secrets/s", was: "'data':{'a':'x','b':'x'}", now: "'data':{'a':'y','b':'y'}"),
      subject("configmaps/lost", was: "", now: nil), subject("configmaps/later", was: nil, now: ""),
    ])
    #expect(
      RevertPlanner.plan(input).differences.map(\.description) == [
        "configmaps/shop/later: still exists", "configmaps/shop/lost: is missing",
        "secrets/shop/s: differs in data.a, data.b",
      ])
    let restored = input.replacingPresent { reference in
      input.subjects.first { $0.reference == reference }?.target
    }
    #expect(RevertPlanner.plan(restored).differences.isEmpty)
  }
}
