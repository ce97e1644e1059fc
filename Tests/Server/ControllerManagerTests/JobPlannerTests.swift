import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct JobPlannerTests {
  let now = Timestamp(microseconds: 1_767_225_600_000_000)  // 2026-01-01T00:00:00Z

  static func job(_ spec: [String: JSONValue] = [:], status: JSONValue = [:]) -> JSONValue {
    var object: JSONValue = [
      "metadata": ["name": "sum", "namespace": "n", "uid": "job"],
      "spec": [
        "parallelism": 2, "completions": 4, "backoffLimit": 6,
        "template": [
          "metadata": ["labels": ["app": "sum"]], "spec": ["containers": [["name": "c"]]],
        ],
      ], "status": status,
    ]
    for (key, value) in spec { object.set(value, at: "spec", key) }
    return object
  }

  /// A pod with its finalizer, unless it was counted.
  static func pod(
    _ uid: String, _ phase: String = "Running", index: Int? = nil, failures: Int? = nil,
    code: Int64 = 1, counted: Bool = false, deleted: Bool = false,
    ended: String = "2025-12-31T00:00:00Z"
  ) -> JSONValue {
    var annotations: [String: String] = [:]
    if let index { annotations[JobPod.indexKey] = String(index) }
    if let failures { annotations[JobPod.failuresKey] = String(failures) }
    var pod: JSONValue = [
      "metadata": [
        "name": .string(uid), "namespace": "n", "uid": .string(uid),
        "annotations": JSONValue(strings: annotations),
        "finalizers": counted ? [] : ["batch.kubernetes.io/job-tracking"],
      ],
      "spec": [:], "status": ["phase": .string(phase)],
    ]
    if phase == "Failed" || phase == "Succeeded" {
      pod.set(
        [
          [
            "name": "c",
            "state": [
              "terminated": [
                "exitCode": .int(phase == "Failed" ? code : 0), "finishedAt": .string(ended),
              ]
            ],
          ]
        ], at: "status", "containerStatuses")
    }
    if deleted { pod.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp") }
    return pod
  }

  func plan(_ job: JSONValue, _ pods: [JSONValue], isSettled: Bool = true) -> JobPlanner.Plan {
    JobPlanner(job: job, pods: pods, isSettled: isSettled, now: now).plan()
  }

  func condition(_ type: String, _ plan: JobPlanner.Plan) -> JSONValue? {
    Conditions.find(type, in: plan.status)
  }

  /// One status tells of all that was made, not one for each pod that is seen.
  @Test func whatIsMadeAndDeletedCountsAtOnce() throws {
    let pods = [Self.pod("a"), Self.pod("b")]
    let first = plan(Self.job(), [])
    let status = try #require(first.status)
    #expect(first.create.count == 2 && status["active"] == 2)
    #expect(plan(Self.job(status: status), [pods[0]], isSettled: false).status == nil)
    #expect(plan(Self.job(status: status), pods).status == nil)
    let planner = JobPlanner(job: Self.job(), pods: [], isSettled: true, now: now)
    #expect(planner.plan(isCarriedOut: false).status?["active"] == nil)
    let suspended = plan(Self.job(["suspend": true], status: status), pods)
    #expect(suspended.status?["active"] == nil && suspended.status?["terminating"] == 2)
  }

  /// The API takes no other start time for a Job that runs.
  @Test func theClockOfASuspendedJobBeginsAnew() throws {
    let began: JSONValue = ["startTime": "2025-12-31T00:00:00Z"]
    let suspended = plan(Self.job(["suspend": true], status: began), [])
    let status = try #require(suspended.status)
    #expect(status["startTime"] == nil)
    #expect(condition("Suspended", suspended)?["status"] == "True")
    #expect(plan(Self.job(["suspend": true], status: status), []).status == nil)
    let resumed = plan(Self.job(["suspend": false], status: status), [])
    #expect(resumed.status?["startTime"] == "2026-01-01T00:00:00Z")
    #expect(condition("Suspended", resumed)?["status"] == "False")
    #expect(condition("Suspended", resumed)?["reason"] == "JobResumed")
    // One that was resumed before this was known keeps its time.
    let earlier: JSONValue = [
      "startTime": "2025-12-31T00:00:00Z", "conditions": [["type": "Suspended", "status": "True"]],
    ]
    #expect(
      plan(Self.job(status: earlier), []).status?["startTime"] == "2025-12-31T00:00:00Z")
  }

  @Test func asManyRunAsMayAndAreMissing() {
    #expect(plan(Self.job(), []).create.count == 2)
    #expect(plan(Self.job(), [], isSettled: false).create.isEmpty)
    #expect(plan(Self.job(status: ["succeeded": 3]), []).create.count == 1)
    #expect(plan(Self.job(["suspend": true]), [Self.pod("a")]).discard.map(\.meta.uid) == ["a"])
    #expect(plan(Self.job(["parallelism": 1]), [Self.pod("a"), Self.pod("b")]).discard.count == 1)
    // Without completions one success is enough, and no other pod is begun.
    let open = Self.job(["completions": .null])
    #expect(plan(open, [Self.pod("a", "Succeeded"), Self.pod("b")]).create.isEmpty)
  }

  @Test func eachEndIsCountedOnce() throws {
    let ended = [Self.pod("a", "Succeeded"), Self.pod("b", "Failed"), Self.pod("c")]
    let first = plan(Self.job(), ended)
    let listed = try #require(first.status)
    #expect(listed.at("uncountedTerminatedPods") == ["succeeded": ["a"], "failed": ["b"]])
    #expect(listed["succeeded"] == nil && first.release.map(\.meta.uid) == ["a", "b"])
    // The finalizers are not gone yet: nothing changes.
    let again = plan(Self.job(status: listed), ended).status ?? listed
    #expect(again.at("uncountedTerminatedPods") == listed["uncountedTerminatedPods"])
    let left = [
      Self.pod("a", "Succeeded", counted: true), Self.pod("b", "Failed", counted: true),
      Self.pod("c"),
    ]
    let counted = try #require(plan(Self.job(status: listed), left).status)
    #expect(counted["succeeded"] == 1 && counted["failed"] == 1)
    #expect(counted["uncountedTerminatedPods"] == [:])
    let after = plan(Self.job(status: counted), left)
    #expect(after.status?["succeeded"] ?? 1 == 1 && after.release.isEmpty)
  }

  @Test func completionIsAnnouncedBeforeItIs() throws {
    let pods = (0..<4).map { Self.pod("\($0)", "Succeeded") }
    let first = plan(Self.job(), pods)
    #expect(condition("SuccessCriteriaMet", first)?["reason"] == "CompletionsReached")
    #expect(condition("Complete", first) == nil)
    let job = Self.job(status: try #require(first.status))
    let last = plan(job, (0..<4).map { Self.pod("\($0)", "Succeeded", counted: true) })
    #expect(condition("Complete", last)?["status"] == "True")
    #expect(last.status?["completionTime"] == "2026-01-01T00:00:00Z")
    #expect(last.status?["succeeded"] == 4)
    #expect(last.events.map(\.reason) == ["Completed"])
  }

  @Test(
    arguments: [
      (["backoffLimit": 0], [pod("a", "Failed"), pod("b")], "BackoffLimitExceeded"),
      (["activeDeadlineSeconds": 60], [pod("b")], "DeadlineExceeded"),
      (
        [
          "podFailurePolicy": [
            "rules": [["action": "FailJob", "onExitCodes": ["operator": "In", "values": [42]]]]
          ]
        ], [pod("a", "Failed", code: 42), pod("b")], "PodFailurePolicy"
      ),
    ] as [([String: JSONValue], [JSONValue], String)])
  func failures(spec: [String: JSONValue], pods: [JSONValue], reason: String) throws {
    let job = Self.job(spec, status: ["startTime": "2025-12-31T00:00:00Z"])
    let first = plan(job, pods)
    #expect(condition("FailureTarget", first)?["reason"]?.stringValue == reason)
    #expect(condition("Failed", first) == nil)
    #expect(first.end.map(\.meta.uid) == ["b"])
    let status = try #require(first.status)
    let last = plan(Self.job(spec, status: status), [])
    #expect(condition("Failed", last)?["reason"]?.stringValue == reason)
  }

  @Test func ignoredFailuresDoNotCount() {
    let policy: JSONValue = [
      "rules": [["action": "Ignore", "onPodConditions": [["type": "DisruptionTarget"]]]]
    ]
    var evicted = Self.pod("a", "Failed")
    evicted.set([["type": "DisruptionTarget", "status": "True"]], at: "status", "conditions")
    let plan = plan(Self.job(["backoffLimit": 0, "podFailurePolicy": policy]), [evicted])
    #expect(condition("FailureTarget", plan) == nil)
    #expect(plan.status?["uncountedTerminatedPods"] == [:])
    #expect(plan.release.count == 1 && plan.create.count == 2)
  }

  @Test func pausesDoubleUntilASuccess() {
    var backoff = JobBackoff()
    func rest() -> Int64? { backoff.rest(now: now) }
    #expect(rest() == nil)
    backoff.add(succeeded: [], failed: [now])
    #expect(rest() == 10_000)
    backoff.add(succeeded: [], failed: [now, now])
    #expect(rest() == 40_000)
    backoff.add(succeeded: [now.adding(seconds: -5)], failed: [now.adding(seconds: -9), now])
    #expect(rest() == 10_000)
    backoff.add(succeeded: [now], failed: [])
    #expect(rest() == nil)
  }

  @Test func theNextPodWaitsAfterAFailure() {
    let recent = Self.pod("a", "Failed", counted: true, ended: "2025-12-31T23:59:57Z")
    let plan = plan(Self.job(["parallelism": 1]), [recent])
    #expect(plan.create.isEmpty && plan.waitMilliseconds == 7_000)
    // Also once that pod is gone.
    let later = JobPlanner(
      job: Self.job(["parallelism": 1]), pods: [], isSettled: true, backoff: plan.backoff, now: now
    ).plan()
    #expect(later.create.isEmpty && later.waitMilliseconds == 7_000)
  }

  @Test func indexesAreMadeOnceEach() throws {
    let job = Self.job(["completionMode": "Indexed", "parallelism": 3])
    let plan = plan(
      job, [Self.pod("a", "Succeeded", index: 1), Self.pod("b", index: 0), Self.pod("c", index: 0)])
    // Of two pods of one index one goes first.
    #expect(plan.discard.count == 1 && plan.create.isEmpty)
    let next = self.plan(job, [Self.pod("a", "Succeeded", index: 1), Self.pod("b", index: 0)])
    #expect(next.create.map(\.index) == [2, 3])
    #expect(next.status?["completedIndexes"] == "1" && next.status?["succeeded"] == 1)
    let planner = JobPlanner(job: job, pods: [], isSettled: true, now: now)
    let template = planner.template(.init(index: 3))
    #expect(template.at("spec", "hostname") == "sum-3")
    #expect(template.at("spec", "containers")?[0]?["env"]?[0]?["name"] == "JOB_COMPLETION_INDEX")
  }

  @Test func indexesFailOneByOne() throws {
    let spec: [String: JSONValue] = [
      "completionMode": "Indexed", "completions": 2, "backoffLimitPerIndex": 1,
      "backoffLimit": .int(Int64(Int32.max)),
    ]
    // The first failure of an index is remembered by the pod that takes its place.
    let first = plan(Self.job(spec), [Self.pod("a", "Failed", index: 0, failures: 0)])
    #expect(first.create == [.init(index: 0, failures: 1), .init(index: 1, failures: 0)])
    #expect(first.release.isEmpty && first.status?["failedIndexes"] == "")
    let second = plan(
      Self.job(spec),
      [
        Self.pod("b", "Failed", index: 0, failures: 1), Self.pod("c", "Succeeded", index: 1),
      ])
    #expect(second.status?["failedIndexes"] == "0")
    #expect(condition("FailureTarget", second)?["reason"] == "FailedIndexes")
  }

  @Test func successPoliciesEndJobsEarly() {
    let job = Self.job([
      "completionMode": "Indexed",
      "successPolicy": ["rules": [["succeededIndexes": "0,2-3", "succeededCount": 1]]],
    ])
    let waiting = plan(job, [Self.pod("a", "Succeeded", index: 1), Self.pod("b", index: 2)])
    #expect(condition("SuccessCriteriaMet", waiting) == nil)
    let met = plan(job, [Self.pod("a", "Succeeded", index: 2), Self.pod("b", index: 1)])
    #expect(condition("SuccessCriteriaMet", met)?["reason"] == "SuccessPolicy")
    #expect(met.end.map(\.meta.uid) == ["b"])
    // What was ended because it is not needed any more has not failed.
    var won = job
    won["status"] = met.status
    for phase in ["Running", "Failed"] {
      let ended = plan(won, [Self.pod("b", phase, index: 1, deleted: true)])
      #expect(ended.release.map(\.meta.uid) == ["b"])
      #expect((ended.status ?? met.status)?["uncountedTerminatedPods"] == [:])
    }
  }

  /// A template may give its pods any annotation.
  @Test func countsOfFailuresAreBounded() {
    var failed = Self.pod("a", "Failed", index: 0, failures: .max)
    failed.set(
      .string(String(Int.max)), at: "metadata", "annotations", JobPod.ignoredFailuresKey)
    let spec: [String: JSONValue] = [
      "completionMode": "Indexed", "completions": 1, "backoffLimitPerIndex": .int(.max),
    ]
    #expect(plan(Self.job(spec), [failed]).status?["failedIndexes"] == "0")
    failed.set("5", at: "metadata", "annotations", JobPod.failuresKey)
    let next = plan(Self.job(spec), [failed]).create
    #expect(next == [.init(index: 0, failures: 6, ignoredFailures: Int(Int32.max))])
  }

  @Test func aJobMayHaveAllIndexes() {
    let all = Int(Int32.max)
    let job = Self.job(
      [
        "completionMode": "Indexed", "completions": JSONValue(all), "parallelism": 3,
        "successPolicy": ["rules": [["succeededIndexes": "0-2147483646"]]],
      ], status: ["completedIndexes": "0-9,11-2147483640"])
    let plan = plan(job, [Self.pod("a", index: 2_147_483_641)])
    #expect(plan.create.map(\.index) == [10, 2_147_483_642])
    #expect(condition("SuccessCriteriaMet", plan) == nil)
    #expect(CompletionIndexes(parsing: "0-2147483646", completions: all).count == all)
  }

  @Test func indexesGrowTogether() {
    var indexes = CompletionIndexes(parsing: "8-9,1,0-3,3", completions: 10)
    #expect(indexes.description == "0-3,8,9")
    for index in [5, 7, 5, 4, 9] { indexes.insert(index) }
    #expect(indexes.description == "0-5,7-9" && indexes.count == 9)
    #expect((0..<10).filter { !indexes.contains($0) } == [6])
    let others = CompletionIndexes([6, 5, 8, 20])
    #expect(indexes.commonCount(others) == 2)
    #expect(indexes.union(others).description == "0-9,20")
    #expect(others.missing(below: 10, limit: 7) == [0, 1, 2, 3, 4, 7, 9])
    #expect(others.missing(below: 10, limit: 2) == [0, 1])
  }

  @Test(arguments: ["", "0", "0,1", "1,3-5,7", "0,2,4", "0-2,4,5"])
  func indexesAreText(text: String) {
    #expect(CompletionIndexes(parsing: text, completions: 10).description == text)
  }

  @Test func indexesBeyondTheLastAreDropped() {
    #expect(CompletionIndexes(parsing: "1,3-5,7", completions: 5).description == "1,3,4")
  }
}
