import ClusterChecks
import Foundation
import JSONDocument
import KubernetesCore
import Testing
import YAMLDocument

/// The corpus in `Tests/Process/Corpus` covers each check against a real server.
struct ChecksTests {
  private static let now: Timestamp = Timestamp(milliseconds: 1_800_000_000_000)

  private static func object(_ version: String, _ kind: String, _ name: String, _ fields: String)
    throws -> JSONValue
  {
    var object = try YAMLReader.read("{apiVersion: \(version), kind: \(kind), \(fields)}".utf8)
      .value
    object.meta.name = name
    if !["Node", "Namespace"].contains(kind) { object.meta.namespace = "shop" }
    return object
  }

  private static func node(_ name: String, cpu: Int = 4, spec: String = "") throws -> JSONValue {
    try object(
      "v1", "Node", name, "spec: {\(spec)}, status: {allocatable: {cpu: '\(cpu)', pods: '9'}}")
  }

  private static func report(_ spec: String = "") throws -> JSONValue {
    try object(
      "batch/v1", "CronJob", "report",
      """
      spec: {jobTemplate: {spec: {template: {spec: {restartPolicy: Never, \(spec)
        containers: [{name: a, image: a, resources: {requests: {cpu: '3'}}}]}}}}}
      """)
  }

  private func findings(_ objects: [JSONValue], unreadable: [String] = []) -> [Finding] {
    Checks.findings(in: ClusterState(objects: objects, unreadable: unreadable, time: Self.now))
  }

  @Test func aFindingNamesTheObjectsThatItRead() throws {
    let found = findings([try Self.node("a"), try Self.report("serviceAccountName: app,")])
    let finding = try #require(found.first)
    #expect(found.map(\.kind) == [.podRejected])
    let reads = finding.reads.map(\.description)
    #expect(reads.contains("serviceaccounts/shop/app") && reads.contains("cronjobs/shop/report"))
    #expect(!reads.contains("nodes"))
  }

  @Test(arguments: [
    ("Ready", "True", false), ("Ready", "Unknown", true), ("DiskPressure", "False", false),
    ("RegistryConfigurationUnavailable", "True", true), ("EtcdIsVoter", "True", false),
  ])
  func aNodeThatReportsAFailureIsAFinding(type: String, status: String, isReported: Bool) throws {
    let node = try Self.object(
      "v1", "Node", "a", "status: {conditions: [{type: \(type), status: '\(status)'}]}")
    #expect(findings([node]).map(\.kind) == (isReported ? [.nodeDegraded] : []))
  }

  @Test(
    arguments: [
      ("PodRoutesUnavailable", .harm), ("HostServiceUnavailable", .harm),
      ("DiskPressure", .warning),
    ] as [(String, Finding.Severity)])
  func aFailureThatNoPodShowsIsAFault(type: String, severity: Finding.Severity) throws {
    let node = try Self.object(
      "v1", "Node", "a", "status: {conditions: [{type: \(type), status: 'True'}]}")
    #expect(findings([node]).map(\.severity) == [severity])
  }

  @Test(arguments: [("1970", false), ("2999", true)])
  func aSilentNodesReportCountsOnlyWhileItIsRenewed(year: String, counts: Bool) throws {
    let node = try Self.object(
      "v1", "Node", "a",
      """
      status: {conditions: [{type: Ready, status: Unknown, lastTransitionTime: '1971-01-01T00:00:00Z'},
        {type: HostServiceUnavailable, status: 'True', lastHeartbeatTime: '\(year)-01-01T00:00:00Z'}]}
      """)
    #expect(findings([node]).map(\.severity) == (counts ? [.harm, .warning] : [.harm]))
  }

  @Test(arguments: [true, false]) func aFailedListIsUnknown(hasFailed: Bool) {
    var state = ClusterState(objects: [], unreadable: ["nodes"], time: Self.now)
    state.failedLists = hasFailed ? ["nodes"] : []
    #expect(Checks.findings(in: state).map(\.severity) == [hasFailed ? .unknown : .warning])
  }

  @Test func onlyTheServersOwnRecordReportsTheirFailures() throws {
    var record = try Self.object(
      "v1", "ConfigMap", "taffrail-health",
      #"data: {server-2: '[{"component":"OIDC","cause":"down","remedy":"start it"}]', x: junk}"#)
    #expect(findings([record]).isEmpty)
    record.meta.namespace = "kube-system"
    #expect(
      findings([record]).map(\.message) == ["server-2 reports a failure of OIDC: down; start it"])
    #expect(findings([record]).map(\.severity) == [.harm])
  }

  @Test func eachSlowServerIsAWarning() throws {
    let values = [2, 3].map {
      #"{"component":"SlowDisk","cause":"server \#($0) is slow","remedy":"check \#($0)"}"#
    }
    var record = try Self.object(
      "v1", "ConfigMap", "taffrail-health", "data: {server-1: '[\(values.joined(separator: ","))]'}"
    )
    record.meta.namespace = "kube-system"
    #expect(findings([record]).map(\.severity) == [.warning, .warning])
    #expect(findings([record]).last?.message.contains("server 3 is slow") == true)
  }

  @Test func anUnreadableObjectIsNotTakenForAMissingOne() throws {
    let objects = [
      try Self.report("priorityClassName: high, volumes: [{name: v, secret: {secretName: s}}],")
    ]
    #expect(
      findings(objects).map(\.kind) == [.referenceMissing, .podRejected, .podUnschedulable])
    let hidden = ["nodes", "priorityclasses.scheduling.k8s.io", "secrets"]
    let found = findings(objects, unreadable: hidden)
    #expect(found.map(\.subject.resource) == hidden && found.allSatisfy { $0.kind == .unreadable })
    #expect(findings([], unreadable: ["pods"]).map(\.severity) == [.unknown])
  }

  @Test(arguments: [(0, true), (-1, false)])
  func aFullNodeIsAnObstacleUnlessItsPodsMayBePreempted(priority: Int, isReported: Bool) throws {
    let pod = try Self.object(
      "v1", "Pod", "other",
      """
      metadata: {uid: u}, status: {phase: Running}, spec: {nodeName: a, priority: \(priority),
        containers: [{name: a, image: a, resources: {requests: {cpu: '2'}}}]}
      """)
    let (node, report) = (try Self.node("a"), try Self.report())
    #expect(findings([node, pod, report]).isEmpty)
    let found = Checks.findings(
      from: ClusterState(objects: [node, pod], time: Self.now),
      to: ClusterState(objects: [node, pod, report], time: Self.now))
    #expect(found.map { $0.message.hasSuffix("1 Insufficient cpu.") } == (isReported ? [true] : []))
  }

  /// Each row has a container before and after a change that also renames a ConfigMap's key.
  @Test(arguments: [
    ("", "securityContext: {runAsNonRoot: true, runAsUser: 0},", "breaks non-root policy"),
    ("", "ports: [{containerPort: 81}],", "both declare port 81/TCP"),
    ("=", "volumeMounts: [{name: v, mountPath: /k, subPath: OLD}],", "has no OLD"),
    ("=", "envFrom: [{configMapRef: {name: c}}], args: ['$(OLD)'],", "no longer defined"),
    ("", "env: [{name: A, value: 'http://api.shop.svc:80'}],", "services/shop/api does not exist"),
    (
      "", "env: [{name: A, value: '$(B).shop.svc'}], args: ['api.other.svc.clusterset.local'],", nil
    ),
    ("", "volumeMounts: [{name: v, mountPath: /k, subPath: NEW}],", nil),
  ])
  func aContainerThatCannotWorkIsHarm(before: String, after: String, message: String?) throws {
    func state(_ fields: String, key: String) throws -> ClusterState {
      let workload = try Self.object(
        "apps/v1", "Deployment", "web",
        """
        spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {
          volumes: [{name: v, configMap: {name: c}}], containers: [{name: a, \(fields) image: a},
          {name: b, image: b, ports: [{containerPort: 81}]}]}}}
        """)
      let map = try Self.object("v1", "ConfigMap", "c", "data: {\(key): x}")
      return ClusterState(objects: [try Self.node("a"), workload, map], time: Self.now)
    }
    let found = Checks.findings(
      from: try state(before == "=" ? after : before, key: "OLD"), to: try state(after, key: "NEW"))
    #expect(found.map(\.severity) == (message == nil ? [] : [.harm]), "\(found.map(\.message))")
    #expect(found.allSatisfy { $0.message.contains(message ?? "") })
  }

  @Test func servicesAndRoutesThatAreIdleOnPurposeAreWarnings() throws {
    func service(_ name: String, _ selector: String) throws -> JSONValue {
      try Self.object("v1", "Service", name, "spec: {selector: {\(selector)}, ports: [{port: 80}]}")
    }
    func ingress(_ name: String, port: String) throws -> JSONValue {
      let spec = "spec: {defaultBackend: {service: {name: \(name), port: {\(port)}}}}"
      return try Self.object("networking.k8s.io/v1", "Ingress", name, spec)
    }
    let idle = "spec: {replicas: 0, template: {metadata: {labels: {app: idle}}}}"
    let found = findings([
      try Self.object("apps/v1", "Deployment", "idle", idle), try service("idle", "app: idle"),
      try ingress("idle", port: "number: 80"), try ingress("alb", port: "name: use-annotation"),
      try service("readers", "app: db, role: replica"), try service("typo", "app: www"),
    ])
    #expect(found.filter { $0.severity != .warning }.map(\.subject.name) == ["typo"])
  }

  @Test func aFaultThatExistedBeforeIsNotReportedAgain() throws {
    func state(_ nodes: JSONValue...) throws -> ClusterState {
      ClusterState(objects: nodes + [try Self.report()], time: Self.now)
    }
    let cordoned = try Self.node("a", spec: "unschedulable: true")
    let (good, bad) = (try state(Self.node("a")), try state(cordoned))
    #expect(Checks.findings(from: good, to: bad).map(\.kind) == [.podUnschedulable])
    #expect(Checks.findings(from: bad, to: try state(cordoned, Self.node("b", cpu: 1))).isEmpty)
  }
}
