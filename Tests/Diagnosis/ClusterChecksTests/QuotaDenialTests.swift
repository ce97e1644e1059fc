import ClusterChecks
import JSONDocument
import Testing

struct QuotaDenialTests {
  private func findings(_ texts: [String], _ kind: Finding.Kind) throws -> [String] {
    try Checks.findings(in: VerdictTests.state(texts)).filter { $0.kind == kind }.map(\.message)
  }

  @Test(arguments: [
    ("pods \"a\" is forbidden: exceeded quota: small, requested: pods=1", "small"),
    ("failed quota: a.b: must specify cpu", "a.b"),
    ("status unknown for quota: new, resources: pods", "new"),
    ("write failed, disk quota: exceeded", nil), ("exceeded quota: ../a", nil),
    ("exceeded quota: ", nil),
  ])
  func aDenialNamesItsQuota(message: String, name: String?) {
    #expect(QuotaDenial(in: message, namespace: "a")?.quota.name == name)
  }

  @Test func onlyAnEditOfTheNamedLimitOrOfTheScopesDecides() throws {
    let message =
      "services \"a\": exceeded quota: q, requested: pods=1, used: pods=2, limited: pods=2"
    let denial = try #require(QuotaDenial(in: message, namespace: "a"))
    let old: JSONValue = ["spec": ["hard": ["pods": "2", "services": "5"]]]
    let edits: [(spec: JSONValue, decides: Bool)] = [
      (["hard": ["pods": "2", "services": "9"]], false), (["hard": ["pods": "2"]], false),
      (["hard": ["pods": "1", "services": "5"]], true),
      (["hard": ["pods": "2", "services": "5"], "scopes": ["BestEffort"]], true),
    ]
    for edit in edits {
      #expect(denial.isDecided(byEditFrom: old, to: ["spec": edit.spec]) == edit.decides)
    }
    #expect(denial.isDecided(byEditFrom: nil, to: old))
  }

  @Test(arguments: [
    ("1Gi", 1, false, true), ("2Gi", 1, false, false), ("1Gi", 2, false, false),
    ("1Gi", 1, true, false),
  ])
  func aStatefulSetNeedsRoomForAMissingClaim(limit: String, pods: Int, exists: Bool, fails: Bool)
    throws
  {
    let objects = [
      """
      kind: StatefulSet, metadata: {name: db}, status: {replicas: \(pods)}, spec: {replicas: 2,
        template: {spec: {containers: [{name: a, image: a}]}}, volumeClaimTemplates: [
        {metadata: {name: data}, spec: {resources: {requests: {storage: 1Gi}}}}]}
      """,
      "kind: ResourceQuota, metadata: {name: q}, spec: {hard: {requests.storage: \(limit)}}, "
        + "status: {used: {requests.storage: 1Gi}}",
      "kind: PersistentVolumeClaim, metadata: {name: data-db-\(exists ? 1 : 0)}",
    ]
    let denial = "the claim data-db-1 of a new pod would be rejected: exceeded quota: q,"
    #expect(try findings(objects, .podRejected).contains { $0.hasPrefix(denial) } == fails)
  }

  @Test(arguments: [("ReplicaSetCreateError", true), ("NewReplicaSetCreated", false)])
  func aDeploymentWithoutItsReplicaSetFails(reason: String, fails: Bool) throws {
    let deployment = """
      kind: Deployment, metadata: {name: web}, status: {conditions: [{type: Progressing, reason: \(reason)}]},
        spec: {replicas: 1, template: {spec: {containers: [{name: a, image: a}]}}}
      """
    #expect(
      try findings([deployment], .podsNotReady) == (fails ? ["0 of 1 pod ready: \(reason)"] : []))
  }
}
