import JSONDocument
import KubernetesCore
import Testing

@testable import ClusterChecks

/// Tables that tell the ordinary life of pods, Jobs and nodes from their faults.
struct LifeCycleTests {
  private func ago(_ seconds: Int64) -> String {
    "'\(Timestamp(milliseconds: (1_800_000_000 - seconds) * 1_000).rfc3339())'"
  }

  private func owner(_ version: String, _ kind: String, _ name: String = "web") -> String {
    "ownerReferences: [{apiVersion: \(version), kind: \(kind), name: \(name), controller: true}]"
  }

  private func workload(_ kind: String, ready: Int, metadata: String = "") -> String {
    """
    kind: \(kind), metadata: {name: web, \(metadata)}, spec: {replicas: 1,
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: a, image: a}]}}},
      status: {replicas: 1, readyReplicas: \(ready), desiredNumberScheduled: 1}
    """
  }

  private func pod(of kind: String, node: String = "a", _ status: String) -> String {
    "kind: Pod, metadata: {name: web-0, \(owner(kind == "Job" ? "batch/v1" : "apps/v1", kind))}, "
      + "spec: {nodeName: '\(node)', restartPolicy: Always}, status: {\(status)}"
  }

  private func findings(_ texts: [String], _ kinds: Finding.Kind...) throws -> [Finding] {
    try Checks.findings(in: VerdictTests.state(texts)).filter { kinds.contains($0.kind) }
  }

  @Test(
    arguments: [
      ("ComparisonError", 3_600, .harm), ("SyncError OrphanedResourceWarning", 3_600, .harm),
      ("ComparisonError", 60, .warning), ("OrphanedResourceWarning", 3_600, nil),
      ("Creating Failed Running", 3_600, nil),
    ] as [(String, Int64, Finding.Severity?)])
  func aConditionWithoutAStatusCountsUnlessALaterOneEndsIt(
    types: String, age: Int64, expected: Finding.Severity?
  ) throws {
    let conditions = types.split(separator: " ").map {
      "{type: \($0), lastTransitionTime: \(ago(age))}"
    }
    let objects = [
      VerdictTests.definition("Widget", "example.com"),
      "kind: Widget, metadata: {name: a}, status: {conditions: [\(conditions.joined(separator: ","))]}",
    ]
    #expect(try findings(objects, .statusFailed).first?.severity == expected)
  }

  @Test(
    arguments: [
      ("Failed", "OutOfSync", "{}", 600, true), ("Failed", "OutOfSync", "{}", 60, false),
      ("Failed", "Synced", "{}", 600, false), ("Error", "OutOfSync", "null", 600, false),
      ("Running", "OutOfSync", "null", 3_600, true), ("Running", "OutOfSync", "{}", 600, false),
    ] as [(String, String, String, Int64, Bool)])
  func aSyncThatFailsOrNeverEndsIsHarm(
    phase: String, status: String, automated: String, age: Int64, isHarm: Bool
  ) throws {
    let application = """
      apiVersion: argoproj.io/v1, kind: Application, metadata: {name: a},
      spec: {syncPolicy: {automated: \(automated)}}, status: {sync: {status: \(status)},
        operationState: {phase: \(phase), startedAt: \(ago(age)), finishedAt: \(ago(age))}}
      """
    let found = try findings(
      [VerdictTests.definition("Application", "argoproj.io"), application], .statusFailed)
    #expect(found.contains { $0.severity == .harm } == isHarm)
  }

  /// The statuses of a release's records from revision 9 on, and their age.
  @Test(
    arguments: [
      ("deployed pending-upgrade", 3_600, .harm), ("deployed pending-upgrade", 600, .warning),
      ("deployed pending-upgrade", 60, nil), ("pending-upgrade deployed", 3_600, nil),
      ("uninstalling", 3_600, .harm), ("deployed failed", 3_600, .warning),
    ] as [(String, Int64, Finding.Severity?)])
  func onlyTheNewestRecordOfAReleaseCounts(
    statuses: String, age: Int64, expected: Finding.Severity?
  )
    throws
  {
    let records = zip(9..., statuses.split(separator: " ")).map { version, status in
      """
      kind: Secret, metadata: {name: sh.helm.release.v1.web.v\(version), creationTimestamp: \(ago(age)),
        labels: {name: web, version: '\(version)', status: \(status)}}
      """
    }
    #expect(try findings(records, .statusFailed).map(\.severity) == (expected.map { [$0] } ?? []))
  }

  @Test func theServiceOfACronJobMayLackEndpoints() throws {
    let objects = [
      "kind: Service, metadata: {name: web}, spec: {selector: {app: web}}",
      "kind: CronJob, metadata: {name: web}, spec: {jobTemplate: {spec: {template: "
        + "{metadata: {labels: {app: web}}, spec: {containers: [{name: a, image: a}]}}}}}",
    ]
    #expect(try findings(objects, .serviceWithoutEndpoints).map(\.severity) == [.warning])
  }

  @Test func podsAndServicesNameTheirCustomController() throws {
    let found = try findings(
      [
        VerdictTests.definition("Widget", "example.com"), "kind: Widget, metadata: {name: web}",
        workload("ReplicaSet", ready: 0, metadata: owner("example.com/v1", "Widget")),
        pod(
          of: "ReplicaSet", "containerStatuses: [{state: {waiting: {reason: CrashLoopBackOff}}}]"),
        "kind: Service, metadata: {name: web}, spec: {selector: {app: web}}",
      ], .podsNotReady, .serviceWithoutEndpoints)
    #expect(found.map(\.severity) == [.harm, .harm])
    #expect(found.allSatisfy { $0.dependencies.last?.resource == "widgets.example.com" })
  }

  @Test(
    arguments: [
      ("Error", 4, 30, 30, true), ("Error", 4, 30, 90, false), ("Error", 1, 30, 5, false),
      ("Error", 9, 9_000, 5, false), ("OOMKilled", 2, 1_800, 1_700, true),
      ("OOMKilled", 1, 60, 5, false), ("OOMKilled", 5, 60, 700, false),
    ] as [(String, Int, Int64, Int64, Bool)])
  func aLoopLastsBetweenCrashes(reason: String, restarts: Int, run: Int64, age: Int64, fails: Bool)
    throws
  {
    let status = """
      conditions: [{type: Ready, status: 'True'}], containerStatuses: [{restartCount: \(restarts),
        state: {running: {startedAt: \(ago(age))}}, lastState: {terminated: {exitCode: 1,
        reason: \(reason), startedAt: \(ago(age + run)), finishedAt: \(ago(age))}}}]
      """
    let objects = [workload("ReplicaSet", ready: 1), pod(of: "ReplicaSet", status)]
    #expect(try findings(objects, .podsNotReady).map(\.severity) == (fails ? [.harm] : []))
  }

  @Test(
    arguments: [
      ("Unknown", 60, "", true), ("False", 60, "", false), ("False", 900, "", true),
      ("Unknown", 900, "unschedulable: true", false),
      ("Unknown", 900, "taints: [{key: ToBeDeletedByClusterAutoscaler}]", false),
    ] as [(String, Int64, String, Bool)])
  func aNodeIsLostUnlessItJoinsOrLeaves(ready: String, age: Int64, spec: String, isLost: Bool)
    throws
  {
    let found = try findings(
      [
        "kind: Node, metadata: {name: a, creationTimestamp: \(ago(age))}, spec: {\(spec)}, "
          + "status: {conditions: [{type: Ready, status: '\(ready)'}]}",
        workload("DaemonSet", ready: 0),
        pod(
          of: "DaemonSet",
          "conditions: [{type: Ready, status: 'False', lastTransitionTime: \(ago(400))}]"),
      ], .podsNotReady, .nodeDegraded)
    #expect(found.map(\.severity) == (isLost ? [.harm, .harm] : [.warning]))
    #expect(found.flatMap(\.dependencies).map(\.description) == (isLost ? ["nodes/a"] : []))
  }

  @Test(
    arguments: [(true, 200, .warning), (true, 400, .harm), (false, 5, .harm)]
      as [(Bool, Int64, Finding.Severity)])
  func aPodMayWaitForAnAutoscalerButNotInAPlan(scales: Bool, age: Int64, severity: Finding.Severity)
    throws
  {
    let name = scales ? "cluster-autoscaler-status" : "other"
    let objects = [
      "kind: ConfigMap, metadata: {namespace: kube-system, name: \(name)}",
      "kind: Service, metadata: {name: web}, spec: {selector: {app: web}}",
      workload("ReplicaSet", ready: 0),
      pod(
        of: "ReplicaSet", node: "",
        "conditions: [{type: PodScheduled, reason: Unschedulable, lastTransitionTime: \(ago(age))}]"
      ),
    ]
    let found = try findings(objects, .podsNotReady, .podUnschedulable, .serviceWithoutEndpoints)
    #expect(found.map(\.severity) == [severity, severity, severity])
    let planned = try Checks.findings(from: VerdictTests.state([]), to: VerdictTests.state(objects))
    #expect(planned.first { $0.kind == .podUnschedulable }?.severity == .harm)
  }

  @Test func aCordonedNodeThatDiesUndrainedIsLost() throws {
    let found = try findings(
      [
        "kind: Node, metadata: {name: a}, spec: {unschedulable: true}, "
          + "status: {conditions: [{type: Ready, status: Unknown}]}",
        workload("ReplicaSet", ready: 0), pod(of: "ReplicaSet", "phase: Running"),
      ], .podsNotReady, .nodeDegraded)
    #expect(found.map(\.severity) == [.harm, .harm])
    #expect(found.flatMap(\.dependencies).map(\.description) == ["nodes/a"])
  }

  @Test(arguments: [(2, .harm), (1, .warning)] as [(Int, Finding.Severity)])
  func antiAffinityBlocksARolloutButMayWaitForADrain(ready: Int, severity: Finding.Severity) throws
  {
    let objects = [
      """
      kind: Deployment, metadata: {name: web}, spec: {replicas: 2, template: {spec: {affinity:
        {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a}]}}}}},
        status: {replicas: \(ready + 1), updatedReplicas: 1, readyReplicas: \(ready),
        availableReplicas: \(ready)}
      """,
      pod(
        of: "ReplicaSet", node: "",
        "conditions: [{type: PodScheduled, reason: Unschedulable, lastTransitionTime: \(ago(5))}]"
      ).replacing("name: web,", with: "name: web-1,"),
    ]
    #expect(try findings(objects, .podsNotReady).map(\.severity) == [severity])
  }

  @Test(arguments: [("False", .harm), ("True", .warning)] as [(String, Finding.Severity)])
  func aLoadBalancerFailsWithoutAnyOfItsExternalAddresses(ready: String, severity: Finding.Severity)
    throws
  {
    let service = """
      kind: Service, metadata: {name: web}, spec: {type: LoadBalancer}, status: {
        loadBalancer: {ingress: [{ip: 192.0.2.1, ipMode: VIP}]}, conditions: [
        {type: taffrail.dev/LoadBalancerReady, status: '\(ready)', reason: ExternalPortConflict}]}
      """
    #expect(try findings([service], .statusFailed).map(\.severity) == [severity])
  }

  @Test func aRunningWorkloadReadsOnlyItsOwnNode() throws {
    let state = try VerdictTests.state([
      "kind: Node, metadata: {name: a}, status: {allocatable: {pods: '9'}}",
      workload("ReplicaSet", ready: 1), pod(of: "ReplicaSet", "phase: Running"),
    ])
    let reads = Checks.examine([Subject(.replicaSets, namespace: "shop", name: "web")], in: state)
      .reads
    #expect(reads.filter { $0.isOne(of: .nodes) }.map(\.name) == ["a"])
  }

  /// The CronJob is hourly, and its last finished Job is an hour old.
  @Test(
    arguments: [
      ("Complete", 1, true, []), ("Failed", 2, true, ["warning"]), ("Failed", 3, true, ["harm"]),
      ("Failed", 3, false, ["harm"]), ("Failed", nil, true, ["harm"]), (nil, 3, false, ["harm"]),
      (nil, 1, true, []), (nil, nil, true, []),
    ] as [(String?, Int64?, Bool, [String])])
  func aCronJobFailsUntilARunSucceeds(
    end: String?, hoursSinceSuccess: Int64?, isActive: Bool, expected: [String]
  ) throws {
    let success = hoursSinceSuccess.map { "lastSuccessfulTime: \(ago($0 * 3_600 - 60))," } ?? ""
    let cronJob = """
      kind: CronJob, metadata: {name: web}, spec: {schedule: '0 * * * *',
        jobTemplate: {spec: {template: {spec: {containers: [{name: a, image: a}]}}}}},
        status: {\(success) lastScheduleTime: \(ago(isActive ? 0 : 3_600)), active: [\(isActive ? "{}" : "")]}
      """
    let job = """
      kind: Job, status: {conditions: [{type: \(end ?? ""), status: 'True'}]},
        metadata: {name: web-1, creationTimestamp: \(ago(3_600)), \(owner("batch/v1", "CronJob"))}
      """
    let found = try findings(end == nil ? [cronJob] : [cronJob, job], .jobFailed)
    #expect(found.map(\.severity.rawValue) == expected)
  }

  @Test(arguments: [
    ("Suspended", true), ("Complete", false), ("Failed", false), ("FailureTarget", false),
  ])
  func aJobThatHasEndedNeedsNoPod(condition: String, needsPod: Bool) {
    let job: JSONValue = [
      "kind": "Job", "spec": ["template": ["spec": ["containers": [["name": "a"]]]]],
      "status": ["conditions": [["type": .string(condition), "status": "True"]]],
    ]
    let subject = Subject(.jobs, namespace: "a", name: "job")
    #expect((PodSource(subject, job) != nil) == needsPod)
    #expect(WorkloadCounts(job, as: subject)?.desired == (needsPod ? 1 : 0))
  }

  @Test(arguments: [
    (0, 3, "CrashLoopBackOff", true), (4, 3, "CrashLoopBackOff", false),
    (4, 4, "CrashLoopBackOff", false), (4, 5, "CrashLoopBackOff", true),
    (4, 1, "ImagePullBackOff", true), (4, 3, "CreateContainerConfigError", true),
  ])
  func aRunMayRestartAsOftenAsOneThatSucceeded(
    usual: Int, restarts: Int, reason: String, fails: Bool
  ) throws {
    func pod(of job: String, _ phase: String, _ restarts: Int, _ state: String) -> String {
      """
      kind: Pod, metadata: {name: \(job)-a, ownerReferences: [
        {apiVersion: batch/v1, kind: Job, name: \(job), uid: \(job), controller: true}]},
        spec: {nodeName: a}, status: {phase: \(phase), containerStatuses: [
        {restartCount: \(restarts), state: {\(state)}, lastState: {terminated: {exitCode: 1}}}]}
      """
    }
    let cronJob = """
      kind: CronJob, metadata: {name: web}, status: {active: [{}]}, spec: {schedule: '0 * * * *',
        jobTemplate: {spec: {template: {spec: {containers: [{name: a, image: a}]}}}}}
      """
    let objects = [
      cronJob, pod(of: "web-1", "Succeeded", usual, "terminated: {exitCode: 0}"),
      pod(of: "web-2", "Running", restarts, "waiting: {reason: \(reason)}"),
    ]
    #expect(try findings(objects, .jobFailed).isEmpty == !fails)
  }

  @Test(arguments: [
    ("ImagePullBackOff", 0, true), ("CrashLoopBackOff", 1, false), ("CrashLoopBackOff", 3, true),
    ("ImagePullBackOff", 1, true), ("RunContainerError", 1, false),
  ])
  func aJobMayRetry(reason: String, restarts: Int, fails: Bool) throws {
    let last = restarts == 0 ? "" : "terminated: {exitCode: 1}"
    let container =
      "restartCount: \(restarts), state: {waiting: {reason: \(reason)}}, lastState: {\(last)}"
    let objects = [
      workload("Job", ready: 0), pod(of: "Job", "containerStatuses: [{\(container)}]"),
    ]
    #expect(try findings(objects, .podsNotReady).isEmpty == !fails)
  }

  @Test(arguments: [
    ("kube-system", "None", "warning"), ("kube-system", "10.0.0.1", "harm"),
    ("shop", "None", "harm"),
  ])
  func aManagedControlPlaneHasNoPodsToScrape(namespace: String, address: String, severity: String)
    throws
  {
    let service =
      "kind: Service, metadata: {name: a, namespace: \(namespace)}, "
      + "spec: {clusterIP: \(address), selector: {component: etcd}}"
    #expect(
      try findings([service], .serviceWithoutEndpoints).map(\.severity.rawValue) == [severity])
  }
}
