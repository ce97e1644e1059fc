import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct StatefulSetPlannerTests {
  let now = Timestamp(microseconds: 1_767_225_600_000_000)  // 2026-01-01T00:00:00Z

  static func set(_ replicas: Int, _ more: [String: JSONValue] = [:]) -> JSONValue {
    var object: JSONValue = [
      "metadata": ["name": "db", "namespace": "n", "uid": "ss", "generation": 4],
      "spec": [
        "replicas": JSONValue(replicas), "serviceName": "db",
        "selector": ["matchLabels": ["app": "db"]],
        "updateStrategy": ["type": "RollingUpdate", "rollingUpdate": ["partition": 0]],
        "template": ["metadata": ["labels": ["app": "db"]], "spec": ["containers": []]],
      ],
    ]
    for (key, value) in more { object.set(value, at: "spec", key) }
    return object
  }

  /// A letter for each pod: + serves, - does not, x has failed, d is being deleted; and o for those of
  /// the old revision.
  static func pods(_ states: String, revisions: String = "") -> [JSONValue] {
    let revisions = Array(revisions)
    return states.enumerated().filter { $0.element != " " }.map { ordinal, state in
      let isOld = ordinal < revisions.count && revisions[ordinal] == "o"
      var pod: JSONValue = [
        "metadata": [
          "name": .string("db-\(ordinal)"), "uid": .string("\(ordinal)"),
          "labels": ["app": "db", "controller-revision-hash": isOld ? "db-old" : "db-new"],
        ],
        "status": ["phase": state == "x" ? "Failed" : "Running"],
      ]
      if state == "+" || state == "d" {
        pod.set([["type": "Ready", "status": "True"]], at: "status", "conditions")
      }
      if state == "d" { pod.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp") }
      return pod
    }
  }

  func planner(_ set: JSONValue, _ pods: [JSONValue]) -> StatefulSetPlanner {
    StatefulSetPlanner(
      statefulSet: set, pods: pods, current: "db-old", update: "db-new", now: now)
  }

  /// As `+2` for made and `-2` for deleted.
  func steps(_ set: JSONValue, _ pods: [JSONValue]) -> String {
    planner(set, pods).steps().map { step in
      switch step {
      case .create(let ordinal): "+\(ordinal)"
      case .delete(let pod, _): "-\(pod.meta.uid)"
      }
    }.joined(separator: " ")
  }

  @Test func withoutRollingUpdateALostPodKeepsItsRevision() {
    let set = Self.set(3, ["updateStrategy": ["type": "RollingUpdate"]])
    #expect(planner(set, Self.pods(" +-", revisions: " o")).revision(of: 0) == "db-old")
    #expect(planner(set, Self.pods("++", revisions: "oo")).revision(of: 2) == "db-new")
    #expect(planner(set, Self.pods(" ++")).revision(of: 0) == "db-new")
  }

  @Test(arguments: [("OrderedReady", "-", "o", [] as [String]), ("Parallel", "-+", "oo", ["1"])])
  func aForkOfUpstreamUpdatesAsUpstreamDoes(
    policy: String, states: String, revisions: String, deleted: [String]
  ) {
    var pods = Self.pods(states, revisions: revisions)
    pods[0].set("Pending", at: "status", "phase")
    var planner = planner(Self.set(pods.count, ["podManagementPolicy": .string(policy)]), pods)
    #expect(planner.steps() == [.delete(pods[0], isScaledAway: false)])
    planner.imitatesUpstream = true
    #expect(
      planner.steps()
        == pods.filter { deleted.contains($0.meta.uid) }.map { .delete($0, isScaledAway: false) })
  }

  @Test func eventsBeginWithACapital() {
    #expect(
      PodOwnerKind.statefulSet.message(.delete, "db-0", of: Self.set(1))
        == "Delete Pod db-0 in StatefulSet db successful")
  }

  @Test func revisionsInUseCountTowardTheLimitOfADaemonSetOnly() {
    let revisions: [JSONValue] = (1...2).map {
      ["metadata": ["name": .string("db-\($0)")], "revision": JSONValue($0)]
    }
    let surplus = [PodOwnerKind.daemonSet, .statefulSet].map {
      RevisionHistory(kind: $0, owner: Self.set(1, ["revisionHistoryLimit": 1]), found: revisions)
        .surplus(liveHashes: ["db-2"]).map(\.meta.name)
    }
    #expect(surplus == [["db-1"], []])
  }

  @Test(arguments: [
    (Self.set(3), Self.pods(""), "+0"),
    (Self.set(3), Self.pods("-"), ""),
    (Self.set(3), Self.pods("+"), "+1"),
    (Self.set(3), Self.pods("+x+"), "-1"),
    (Self.set(3), Self.pods("+d+"), ""),
    (Self.set(1), Self.pods("+++"), "-2"),
    // Scaling down halts at one that does not serve, unless that goes itself.
    (Self.set(1), Self.pods("-++"), ""),
    (Self.set(1), Self.pods("+-+"), "-2"),
    (Self.set(1), Self.pods("++-"), "-2"),
    (Self.set(2, ["ordinals": ["start": 1]]), Self.pods(" +"), "+2"),
    (Self.set(3, ["podManagementPolicy": "Parallel"]), Self.pods("-"), "+1 +2"),
    (Self.set(0, ["podManagementPolicy": "Parallel"]), Self.pods("-+-"), "-2 -1 -0"),
  ])
  func scaling(set: JSONValue, pods: [JSONValue], expected: String) {
    #expect(steps(set, pods) == expected)
  }

  @Test(
    arguments: [
      ([:], "+++", "ooo", "-2"),
      (["rollingUpdate": ["partition": 2]], "+++", "oon", ""),
      (["rollingUpdate": ["partition": 2]], "+++", "ooo", "-2"),
      // Behind a feature gate that is off.
      (["rollingUpdate": ["maxUnavailable": 2]], "+++", "ooo", "-2"),
      ([:], "++-", "oon", ""),
      (["type": "OnDelete"], "+++", "ooo", ""),
    ] as [(JSONValue, String, String, String)])
  func updates(strategy: JSONValue, states: String, revisions: String, expected: String) {
    let set = Self.set(3, ["updateStrategy": strategy])
    #expect(steps(set, Self.pods(states, revisions: revisions)) == expected)
  }

  /// Pod 1 is unready; the current revision is `db-old` and the template's is `db-new`.
  @Test(
    arguments: [
      ("db-abandoned", [:], "-1"), ("db-new", ["phase": "Pending"], ""),
      // The conformance tests break the readiness of such a pod, and expect the update to wait.
      ("db-old", ["startTime": "2025-12-31T23:59:00Z"], ""),
      ("db-old", ["startTime": "2026-01-01T00:00:00Z"], "-1"),
      ("db-old", ["phase": "Pending"], "-1"),
      ("db-old", ["containerStatuses": [["state": ["waiting": ["reason": "CrashLoopBackOff"]]]]], "-1"),
    ] as [(String, JSONValue, String)])
  func aPodOfABrokenTemplateIsReplaced(revision: String, status: JSONValue, expected: String) {
    var pods = Self.pods("+-+", revisions: "ooo")
    pods[1].set(.string(revision), at: "metadata", "labels", "controller-revision-hash")
    pods[1].set(
      [["type": "Ready", "status": "False", "lastTransitionTime": "2026-01-01T00:00:00Z"]],
      at: "status", "conditions")
    for (key, value) in status.objectValue ?? [:] { pods[1].set(value, at: "status", key) }
    #expect(steps(Self.set(3), pods) == expected)
    #expect(steps(Self.set(3, ["updateStrategy": ["type": "OnDelete"]]), pods) == "")
  }

  @Test func aPodGetsItsIdentityLabelsBack() {
    let names = StatefulPod(statefulSet: Self.set(1))
    #expect(names.identityPatch(Self.pods("+")[0])?.meta.label(StatefulPod.nameLabel) == "db-0")
    #expect(names.identityPatch(names.pod(0, revision: [:])) == nil)
  }

  @Test func podsBelowThePartitionAreMadeOfTheOldTemplate() {
    let plan = planner(
      Self.set(3, ["updateStrategy": ["rollingUpdate": ["partition": 1]]]), [])
    #expect((0..<3).map(plan.revision(of:)) == ["db-old", "db-new", "db-new"])
  }

  @Test func theStatusTellsWhenAnUpdateIsComplete() throws {
    let during = try #require(planner(Self.set(2), Self.pods("++", revisions: "on")).status())
    #expect(during["currentRevision"] == "db-old" && during["currentReplicas"] == 1)
    #expect(during["updatedReplicas"] == 1 && during["readyReplicas"] == 2)
    let after = try #require(planner(Self.set(2), Self.pods("++")).status())
    #expect(after["currentRevision"] == "db-new" && after["currentReplicas"] == 2)
    #expect(after["observedGeneration"] == 4 && after["collisionCount"] == 0)
  }

  @Test func withoutAServiceNamePodsHaveNoSubdomain() {
    var set = Self.set(1, ["serviceName": ""])
    set.set("other", at: "spec", "template", "spec", "subdomain")
    let revision: JSONValue = [
      "metadata": ["name": "db-new"], "data": RevisionHistory.data(of: set),
    ]
    let pod = StatefulPod(statefulSet: set).pod(0, revision: revision)
    #expect(pod.at("spec", "hostname") == "db-0" && pod.at("spec", "subdomain") == nil)
  }

  @Test func podsHaveTheirNamesAndClaims() throws {
    let set = Self.set(
      1,
      [
        "volumeClaimTemplates": [["metadata": ["name": "data"], "spec": ["x": 1]]],
        "persistentVolumeClaimRetentionPolicy": ["whenDeleted": "Delete", "whenScaled": "Retain"],
      ])
    let names = StatefulPod(statefulSet: set)
    let revision: JSONValue = [
      "metadata": ["name": "db-new"], "data": RevisionHistory.data(of: set),
    ]
    let pod = names.pod(0, revision: revision)
    #expect(pod.meta.name == "db-0")
    #expect(pod.at("spec", "hostname") == "db-0" && pod.at("spec", "subdomain") == "db")
    #expect(pod.meta.label("apps.kubernetes.io/pod-index") == "0")
    #expect(pod.meta.label("controller-revision-hash") == "db-new")
    #expect(
      pod.at("spec", "volumes")
        == [["name": "data", "persistentVolumeClaim": ["claimName": "data-db-0"]]])
    #expect(pod.meta.generateName == "db-")
    let claim = try #require(names.missingClaims(0) { _ in nil }.first)
    #expect(claim.meta.name == "data-db-0" && claim.meta.label("app") == "db")
    #expect(claim.meta.ownerReferences.map(\.uid) == ["ss"])
    #expect(names.missingClaims(0) { _ in claim }.isEmpty)
    #expect(names.isClaim("data-db-0") && !names.isClaim("data-db-x") && !names.isClaim("db-0"))
    #expect(names.ordinal(of: pod) == 0)
    #expect(names.ordinal(of: ["metadata": ["name": "db-x"]]) == nil)
  }

  @Test func manyPodsComeInParts() {
    let set = Self.set(
      Int(Int32.max),
      ["podManagementPolicy": "Parallel", "ordinals": ["start": .int(Int64(Int32.max))]])
    #expect(planner(set, []).steps().count == StatefulSetPlanner.burst)
  }

  static func claim(owners: [String], leaving: Bool = false) -> JSONValue {
    var claim: JSONValue = ["metadata": ["name": "data-db-1", "namespace": "n"]]
    let references = owners.map { uid -> JSONValue in
      let kind = uid == "ss" || uid == "other" ? "StatefulSet" : "Pod"
      return OwnerReference(
        apiVersion: kind == "Pod" ? "v1" : "apps/v1", kind: kind,
        name: uid == "ss" ? "db" : uid == "other" ? "other" : "db-1", uid: uid, isController: true,
        blockOwnerDeletion: true
      ).json
    }
    if !references.isEmpty { claim.set(.array(references), at: "metadata", "ownerReferences") }
    if leaving { claim.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp") }
    return claim
  }

  static func set(_ replicas: Int, whenDeleted: String, whenScaled: String) -> JSONValue {
    set(
      replicas,
      [
        "volumeClaimTemplates": [["metadata": ["name": "data"], "spec": [:]]],
        "persistentVolumeClaimRetentionPolicy": [
          "whenDeleted": .string(whenDeleted), "whenScaled": .string(whenScaled),
        ],
      ])
  }

  /// Pod 1, whose uid is that too, is scaled away where there is to be one replica.
  @Test(
    arguments: [
      (2, "Retain", "Retain", ["ss"], []),
      (2, "Retain", "Retain", ["1"], []),
      (2, "Retain", "Retain", [], nil),
      (2, "Delete", "Retain", [], ["ss"]),
      (2, "Delete", "Delete", ["1"], ["ss"]),
      (2, "Delete", "Delete", ["ss"], nil),
      (1, "Delete", "Retain", ["1"], ["ss"]),
      (1, "Delete", "Delete", ["ss"], ["1"]),
      (1, "Retain", "Delete", [], ["1"]),
      (1, "Retain", "Delete", ["1"], nil),
      // Those of others, and of a pod that is gone.
      (2, "Delete", "Delete", ["other"], nil),
      (2, "Delete", "Delete", ["gone"], nil),
    ] as [(Int, String, String, [String], [String]?)])
  func claimsHaveTheOwnersOfThePolicy(
    replicas: Int, whenDeleted: String, whenScaled: String, owners: [String], expected: [String]?
  ) throws {
    let names = StatefulPod(
      statefulSet: Self.set(replicas, whenDeleted: whenDeleted, whenScaled: whenScaled))
    let pod = Self.pods(" +")[0]
    let steps = names.claimSteps(pod) { _ in Self.claim(owners: owners) }
    guard let expected else {
      #expect(steps.isEmpty)
      return
    }
    #expect(steps == [.update(Self.claim(owners: expected))])
  }

  @Test func podsWaitForTheirClaims() {
    let names = StatefulPod(statefulSet: Self.set(2, whenDeleted: "Retain", whenScaled: "Delete"))
    var pod = Self.pods(" -")[0]
    #expect(names.claimSteps(pod) { _ in nil }.isEmpty)
    pod.set("Pending", at: "status", "phase")
    #expect(
      names.claimSteps(pod) { _ in nil } == names.missingClaims(1) { _ in nil }.map { .create($0) })
    // The next pod does not get what goes after the last one.
    #expect(!names.hasLeavingClaim(1) { _ in nil })
    #expect(!names.hasLeavingClaim(1) { _ in Self.claim(owners: ["ss"]) })
    #expect(names.hasLeavingClaim(1) { _ in Self.claim(owners: ["gone"]) })
    #expect(names.hasLeavingClaim(1) { _ in Self.claim(owners: [], leaving: true) })
  }

  /// Clients find an owner's present revision by the bytes that they make of its template.
  @Test func aRevisionHoldsTheTemplateInOrder() {
    let owner: JSONValue = [
      "spec": [
        "replicas": 1,
        "template": [
          "spec": ["containers": [["name": "a", "image": "b", "resources": [:]]]],
          "metadata": ["labels": ["z": "1", "a": "2"]],
        ],
      ]
    ]
    let template =
      #"{"$patch":"replace","metadata":{"labels":{"a":"2","z":"1"}},"#
      + #""spec":{"containers":[{"image":"b","name":"a","resources":{}}]}}"#
    #expect(RevisionHistory.data(of: owner).text == #"{"spec":{"template":\#(template)}}"#)
  }

  @Test func revisionsHaveALastNumber() {
    let set = Self.set(1)
    var changed = set
    changed.set("late", at: "spec", "template", "spec", "hostname")
    let last: JSONValue = ["revision": .int(.max), "data": RevisionHistory.data(of: changed)]
    let history = RevisionHistory(kind: .statefulSet, owner: set, found: [last])
    guard case .create(let revision) = history.step(collisions: 0) else {
      Issue.record("no revision is made")
      return
    }
    #expect(revision["revision"] == .int(.max))
    let next = RevisionHistory(kind: .statefulSet, owner: set, found: [last, revision])
    #expect(next.step(collisions: 0) == .none)
  }

  @Test func templatesAreRevisions() throws {
    let set = Self.set(1)
    var changed = set
    changed.set("late", at: "spec", "template", "spec", "hostname")
    func made(_ owner: JSONValue, _ found: [JSONValue]) throws -> JSONValue {
      let history = RevisionHistory(kind: .statefulSet, owner: owner, found: found)
      guard case .create(let revision) = history.step(collisions: 0) else {
        throw Unexpected(step: "\(history.step(collisions: 0))")
      }
      return revision
    }
    let first = try made(set, [])
    let second = try made(changed, [first])
    #expect(first["revision"] == 1 && second["revision"] == 2)
    #expect(first.meta.name != second.meta.name)
    #expect(RevisionHistory.template(of: second) == changed.at("spec", "template"))
    // Back to the first template: its revision becomes the newest.
    let back = RevisionHistory(kind: .statefulSet, owner: set, found: [first, second])
    #expect(back.step(collisions: 0) == .renumber(first, 3))
    #expect(
      RevisionHistory(kind: .statefulSet, owner: changed, found: [first, second])
        .step(collisions: 0) == .none)
    var limited = changed
    limited.set(0, at: "spec", "revisionHistoryLimit")
    let history = RevisionHistory(kind: .statefulSet, owner: limited, found: [first, second])
    #expect(history.surplus(liveHashes: []) == [first])
    #expect(history.surplus(liveHashes: [first.meta.name]).isEmpty)
  }

  struct Unexpected: Error { var step: String }
}
