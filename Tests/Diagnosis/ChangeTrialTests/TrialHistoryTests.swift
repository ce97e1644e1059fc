import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import Testing

@testable import ChangeTrial
@testable import ClusterChecks
@testable import HistoryFixtures

/// The parts of a trial that read the log.
struct TrialHistoryTests {
  private static let job: Subject = Subject(.jobs, namespace: "a", name: "report-1")
  private static let cronJob: Subject = Subject(.cronJobs, namespace: "a", name: "report")

  private static func job(uid: String = "j", ending: String = "Failed", owner: String? = "c")
    -> JSONValue
  {
    let owners: [JSONValue] = [owner].compactMap(\.self).map {
      ["kind": "CronJob", "name": "report", "uid": .string($0), "controller": true]
    }
    return [
      "apiVersion": "batch/v1", "kind": "Job",
      "metadata": [
        "name": "report-1", "namespace": "a", "uid": .string(uid),
        "ownerReferences": .array(owners),
      ],
      "status": ["conditions": [["type": .string(ending), "status": "True", "message": "no"]]],
    ]
  }

  private static func cronJob(
    succeeded: String = "2000-01-01T00:00:05Z", scheduled: String = "2000-01-01T00:00:00Z"
  ) -> JSONValue {
    [
      "apiVersion": "batch/v1", "kind": "CronJob",
      "metadata": ["name": "report", "namespace": "a", "uid": "c"],
      "status": [
        "lastScheduleTime": .string(scheduled), "lastSuccessfulTime": .string(succeeded),
      ],
    ]
  }

  private static let healthy: JSONValue = cronJob(
    succeeded: "1999-12-31T00:00:05Z", scheduled: "1999-12-31T00:00:00Z")
  private static let failing: JSONValue = cronJob(succeeded: "1999-12-31T00:00:05Z")

  private enum Step {
    case job, change, earlierChange, undo, deletion, ownDeletion, goodRun, badRun, edit, label
  }

  /// Takes the steps between two looks, and returns the objects that have failed.
  private func failures(
    of job: JSONValue, _ steps: [Step] = [.change, .job, .deletion],
    before: [JSONValue] = [cronJob()], reach: Set<Subject> = [cronJob]
  ) async throws -> [Subject] {
    try await TestHistory.run { history in
      let (key, source) = (Self.job.key.description, history.source())
      let start = try await history.write("configmaps/a/settings")
      var (end, changes): (Revision, [Change]) = (start, [])
      var cronJob = Self.healthy
      for step in steps {
        if step == .edit || step == .label {
          cronJob.set("b", at: step == .edit ? "spec" : "metadata", "a")
          try await history.write(Self.cronJob.key.description, value: cronJob)
          continue
        }
        guard step != .goodRun, step != .badRun else {
          cronJob["status"] = (step == .goodRun ? Self.healthy : Self.failing)["status"]
          try await history.write(
            Self.cronJob.key.description, value: cronJob,
            user: "system:serviceaccount:kube-system:cronjob-controller", cause: start)
          continue
        }
        let isJob = ![.change, .earlierChange, .undo].contains(step)
        end = try await history.write(
          isJob ? key : "configmaps/a/settings", value: step == .job ? job : isJob ? nil : [:],
          agent: step == .undo ? "taffrail-revert" : "")
        if step == .change || step == .ownDeletion { changes += try await source.changes(at: end) }
      }
      var jobs = JobFailures(
        after: start, in: ClusterState(objects: before, time: .now), changes: changes)
      let state = ClusterState(
        objects: [Self.cronJob()] + (steps.last == .job ? [job] : []), time: .now)
      for _ in 0..<2 { try await jobs.read(source, through: end, in: state, reach: reach) }
      return jobs.findings.map(\.subject)
    }
  }

  @Test func aFailedJobCountsWithinReachAlsoIfItIsGone() async throws {
    #expect(try await failures(of: Self.job()) == [Self.cronJob])
    #expect(try await failures(of: Self.job(), [.change, .job]) == [Self.cronJob])
    #expect(try await failures(of: Self.job(owner: nil), reach: [Self.job]) == [Self.job])
    #expect(try await failures(of: Self.job(ending: "Complete")) == [])
    #expect(try await failures(of: Self.job(), reach: []) == [])
    #expect(try await failures(of: Self.job(owner: "another")) == [])
    #expect(try await failures(of: Self.job(), [.change, .job, .ownDeletion]) == [])
  }

  @Test func runsUnderAnUndoneChangeSayNothingAboutACronJob() async throws {
    let attempt: [Step] = [.earlierChange, .badRun, .undo]
    func counts(_ past: [Step], _ cronJob: JSONValue = Self.failing) async throws -> Bool {
      try await !failures(of: Self.job(), past + [.change, .job], before: [cronJob]).isEmpty
    }
    #expect(try await counts([.goodRun] + attempt))
    #expect(try await counts([.goodRun] + attempt + attempt))
    #expect(try await !counts([.badRun] + attempt))
    // A Job of the undone change fails during the watch, before one of this change.
    for (past, expected) in [([Step.goodRun], [Self.cronJob]), ([.badRun], [])] {
      let steps = past + [.earlierChange, .job, .undo, .change, .deletion, .job]
      #expect(try await failures(of: Self.job(), steps, before: [Self.failing]) == expected)
    }
    #expect(try await !counts([.badRun] + attempt + attempt))
    #expect(try await !counts([.goodRun] + attempt + [.earlierChange]))
    #expect(
      try await !counts([.goodRun] + attempt, Self.cronJob(scheduled: "2999-01-01T00:00:00Z")))
  }

  @Test func anEarlierRunExcusesLaterOnesUnlessItFollowsASuccess() async throws {
    let steps: [Step] = [.job, .change, .deletion, .job]
    #expect(try await failures(of: Self.job(), [.goodRun] + steps) == [Self.cronJob])
    #expect(try await failures(of: Self.job(), [.badRun] + steps) == [])
    let busy = [Step.goodRun] + Array(repeating: .label, count: 40)
    for past in [[Step.goodRun, .label], [.badRun, .edit, .goodRun, .label], busy] {
      #expect(try await failures(of: Self.job(), past + steps) == [Self.cronJob], "\(past)")
    }
    for past in [[Step.goodRun, .edit], [.goodRun, .edit, .label]] {
      #expect(try await failures(of: Self.job(), past + steps) == [], "\(past)")
    }
  }

  @Test func onlyARunWithTheUndoneTemplateIsOutdated() {
    func state(template: String, run: String?) -> ClusterState {
      let pod = { (image: String) -> JSONValue in
        ["template": ["spec": ["containers": [["name": "a", "image": .string(image)]]]]]
      }
      var (cronJob, job) = (Self.cronJob(), Self.job())
      cronJob["spec"] = ["jobTemplate": ["spec": pod(template)]]
      cronJob["status"] = ["active": [["name": "report-1"]]]
      job["spec"] = run.map(pod)
      return ClusterState(objects: run == nil ? [cronJob] : [cronJob, job], time: .now)
    }
    for (now, run, isOutdated) in [
      ("old", "bad", true), ("old", "old", false), ("new", "old", false),
    ] {
      let runs = RunsLeft(
        of: [Self.cronJob], before: state(template: "old", run: nil),
        now: state(template: now, run: run))
      #expect(runs.jobs == [Self.job] && runs.outdated.isEmpty != isOutdated)
    }
  }

  @Test func anEarlierJobCountsOnlyIfItsSpecOrItsPodIsWritten() async throws {
    var running = Self.job(owner: nil)
    running["status"] = [:]
    #expect(
      try await failures(of: Self.job(owner: nil), before: [running], reach: [Self.job]) == [])
    var (labelled, shortened) = (running, running)
    labelled.set("b", at: "metadata", "labels", "a")
    shortened["spec"] = ["activeDeadlineSeconds": 1]
    let pod: JSONValue = ["metadata": ["ownerReferences": [["uid": "j", "controller": true]]]]
    var (labelledPod, expiring) = (pod, running)
    expiring["spec"] = ["ttlSecondsAfterFinished": 60]
    labelledPod.set("b", at: "metadata", "labels", "a")
    let job = Self.job.key.description
    let podKey = Subject(.pods, namespace: "a", name: "p").key.description
    let edits: [(key: String, old: JSONValue, new: JSONValue?, isEarlier: Bool)] = [
      (job, running, labelled, true), (job, running, shortened, false),
      (podKey, pod, nil, false), (podKey, pod, labelledPod, true), (job, running, expiring, true),
    ]
    try await TestHistory.run { [running] history in
      for edit in edits {
        try await history.write(edit.key, value: edit.old)
        let revision = try await history.write(edit.key, value: edit.new)
        let runs = EarlierRuns(
          in: ClusterState(objects: [running], time: .now),
          changes: try await history.source().changes(at: revision))
        // An undo restores the spec, but not the run.
        #expect(runs.contains(Self.job, running) == edit.isEarlier)
      }
    }
  }

  @Test func aFailureFromBeforeTheChangeDoesNotCount() async throws {
    let bare = Self.job(owner: nil)
    #expect(try await failures(of: Self.job(), before: [Self.failing]) == [])
    #expect(try await failures(of: Self.job(), [.job, .change, .deletion, .job]) == [])
    #expect(try await failures(of: bare, before: [bare], reach: [Self.job]) == [])
    let replaced = Self.job(uid: "old", owner: nil)
    #expect(try await failures(of: bare, before: [replaced], reach: [Self.job]) == [Self.job])
  }

  @Test func aWriteThatLostItsSessionIsAnError() async throws {
    try await TestHistory.run { history in
      let writes = TrialWrites(
        after: try await history.write("configmaps/a/start"), needsNotes: false)
      let revision = try await history.write(Self.job.key.description)
      #expect(try await writes.find(in: history.source()).events == [])
      writes.note([NotedWrite(subject: Self.job, effect: .stored(revision))])
      let error = await #expect(throws: LogToolError.self) {
        try await writes.find(in: history.source())
      }
      #expect(error?.description.contains("without the header Kubectl-Session") == true)
    }
  }
}
