import JSONDocument
import Keyspace
import KubernetesCore
import Testing

@testable import CauseSearch

struct CronJobCauseTests {
  enum Step {
    case succeed, fail, suspend, resume, annotate
    case image(String)
    case backoffLimit(Int64)
  }

  private static let key: String = "cronjobs.batch/a/web"

  /// Each follows a good run, and has the index of the step that is to blame.
  private static let histories: [([Step], Int?)] = [
    ([.fail], nil),
    ([.suspend, .resume, .annotate, .fail], nil),
    ([.image("2"), .suspend, .resume, .annotate, .fail], 0),
    ([.image("2"), .succeed, .fail], nil),
    ([.backoffLimit(0), .succeed, .image("2"), .fail], 2),
    ([.image("2"), .backoffLimit(0), .fail], nil),
    ([.image("2"), .image("1"), .fail], nil),
    ([.image("2"), .fail, .image("1")], 0),
    ([.image("2"), .fail, .image("1"), .fail], nil),
    ([.image("2"), .backoffLimit(0), .fail, .backoffLimit(6), .fail], 0),
  ]

  /// The history has no pods, as for a user who may not list them.
  @Test(arguments: histories)
  func onlyTheSingleUntriedEditExplainsFailedRuns(steps: [Step], cause: Int?) async throws {
    try await Story.run { story in
      let revisions = try await play(steps, in: story)
      let answer = try await story.why(of: "cronjobs.batch").answer
      #expect(answer.failure == "its last scheduled runs did not succeed")
      #expect(answer.verdict == (cause == nil ? .unexplained : .likely))
      #expect(answer.change?.event.revision == cause.map { revisions[$0] })
    }
  }

  @Test func aResumptionOnlyRevealsAFaultOfTheTemplate() async throws {
    try await Story.run { story in
      var cronJob = Self.cronJob
      try await story.write(Self.key, cronJob.json)
      var pod = CoreV1.Pod(cronJob.spec.jobTemplate.spec.template.json)
      pod.metadata.ownerReferences = [
        OwnerReference(
          apiVersion: "batch/v1", kind: "Job", name: "web-29000000", uid: "1", isController: true)
      ]
      pod.status.phase = "Succeeded"
      try await story.write(
        "pods/a/web-29000000-abcde", pod.json, by: "system:kube-controller-manager")
      cronJob.spec.suspend = true
      try await story.write(Self.key, cronJob.json)
      cronJob.spec.jobTemplate.spec.template.spec.serviceAccountName = "missing"
      let edit = try await story.write(Self.key, cronJob.json)
      cronJob.spec.suspend = false
      try await story.write(Self.key, cronJob.json)
      let answer = try await story.why(of: "cronjobs.batch").answer
      #expect(answer.change?.event.revision == edit, "\(answer.text)")
    }
  }

  private static var cronJob: BatchV1.CronJob {
    let template: JSONValue = [
      "metadata": ["annotations": ["build": "1"]],
      "spec": [
        "schedulerName": "other", "restartPolicy": "Never",
        "containers": [["name": "job", "image": "job:1"]],
      ],
    ]
    let job: JSONValue = ["spec": ["backoffLimit": 6, "template": template]]
    return BatchV1.CronJob([
      "kind": "CronJob", "spec": ["schedule": "* * * * *", "jobTemplate": job],
    ])
  }

  /// Returns the revision of each step.
  private func play(_ steps: [Step], in story: Story) async throws -> [Revision] {
    var (cronJob, revisions) = (Self.cronJob, [Revision]())
    try await story.write(Self.key, cronJob.json)
    for step in [.succeed] + steps {
      var user = "alice"
      switch step {
      case .succeed, .fail:
        story.wait(130)
        user = "system:kube-controller-manager"
        let now = Timestamp(milliseconds: Int64(story.now))
        cronJob.status.lastScheduleTime = now
        if case .succeed = step { cronJob.status.lastSuccessfulTime = now }
      case .suspend: cronJob.spec.suspend = true
      case .resume: cronJob.spec.suspend = false
      case .annotate: cronJob.spec.jobTemplate.spec.template.metadata.annotations["build"] = "2"
      case .image(let tag):
        cronJob.spec.jobTemplate.spec.template.spec.containers[0].image = "job:\(tag)"
      case .backoffLimit(let limit): cronJob.spec.jobTemplate.spec.backoffLimit = limit
      }
      revisions.append(try await story.write(Self.key, cronJob.json, by: user))
    }
    return Array(revisions.dropFirst())
  }
}
