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

  private static func quota(_ name: String, _ hard: String, used: String) -> String {
    "kind: ResourceQuota, metadata: {name: q}, spec: {hard: {\(name): '\(hard)'}}, "
      + "status: {used: {\(name): '\(used)'}}"
  }

  private static let full: String = quota("requests.storage", "1Gi", used: "1Gi")

  @Test(
    arguments: [
      (full, [5], "data-db-6 of a new pod would be rejected: exceeded quota: q,"),
      (full, [6, 7], "data-db-5 of a new pod would be rejected: exceeded quota: q,"),
      (full, [5, 6], nil), (quota("requests.storage", "2Gi", used: "1Gi"), [5], nil),
      (
        quota("fast.storageclass.storage.k8s.io/persistentvolumeclaims", "1", used: "1"), [5],
        "exceeded quota: q,"
      ),
      (
        "kind: LimitRange, metadata: {name: a}, "
          + "spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 500Mi}}]}",
        [], "maximum storage usage"
      ),
    ] as [(String, [Int], String?)])
  func aStatefulSetNeedsItsMissingClaimsAdmitted(limit: String, claims: [Int], denial: String?)
    throws
  {
    let objects =
      [
        """
        kind: StatefulSet, metadata: {name: db}, status: {replicas: 2}, spec: {replicas: 2,
          ordinals: {start: 5}, template: {spec: {containers: [{name: a, image: a}]}},
          volumeClaimTemplates: [{metadata: {name: data},
          spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}
        """,
        "apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast, "
          + "annotations: {storageclass.kubernetes.io/is-default-class: 'true'}}",
        limit,
      ] + claims.map { "kind: PersistentVolumeClaim, metadata: {name: data-db-\($0)}" }
    let found = try findings(objects, .podRejected)
    #expect(found.map { $0.contains(denial ?? "") } == (denial == nil ? [] : [true]), "\(found)")
  }

  @Test(
    arguments: [
      (["a-db-0", "b-db-0"], "1Gi", "b-db-1"), (["a-db-0", "b-db-0"], "2Gi", nil),
      (["a-db-0", "b-db-0", "a-db-1", "a-db-2", "b-db-2"], "0", "b-db-1"),
      (["a-db-0", "b-db-0", "a-db-1", "a-db-2", "b-db-2"], "1Gi", nil),
    ] as [([String], String, String?)])
  func theNextPodsClaimsCountTogether(claims: [String], room: String, rejected: String?) throws {
    let spec = "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"
    let objects =
      [
        """
        kind: StatefulSet, metadata: {name: db}, spec: {replicas: 3,
          template: {spec: {containers: [{name: a, image: a}]}},
          volumeClaimTemplates: [{metadata: {name: a}, \(spec)}, {metadata: {name: b}, \(spec)}]}
        """, Self.quota("requests.storage", room, used: "0"),
      ] + claims.map { "kind: PersistentVolumeClaim, metadata: {name: \($0)}" }
    let found = try findings(objects, .podRejected)
    let lead = "the claim \(rejected ?? "") of a new pod would be rejected: exceeded quota"
    #expect(found.map { $0.hasPrefix(lead) } == (rejected == nil ? [] : [true]), "\(found)")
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
