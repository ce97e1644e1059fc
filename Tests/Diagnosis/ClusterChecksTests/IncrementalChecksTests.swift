import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import Raft
import Testing
import YAMLDocument

struct IncrementalChecksTests {
  private static let start: Int64 = 1_800_000_000_000
  private static let container: String = """
    containers: [{name: app, image: app, ports: [{name: <http|http|web>, containerPort: 80}],
      resources: {requests: {cpu: '<1|1|3>'}}, envFrom: [<|{configMapRef: {name: APP}}>],
      env: [{name: URL, value: 'http://<web|db>.<a|b>.svc.cluster.local:<80|81>'}]}]
    """
  /// By key. `<x|y>` is a random choice.
  private static let templates: KeyValuePairs<String, String> = [
    "deployments.apps/NS/APP": """
    kind: Deployment, spec: {replicas: <0|1|1|2>, template: {metadata: {labels: {app: <APP|APP|x>}},
      spec: {serviceAccountName: <default|APP>, nodeSelector: {<||disk: ssd>}, \(container),
        volumes: [<|{name: d, persistentVolumeClaim: {claimName: APP}}>]}}},
    status: {replicas: 1, updatedReplicas: 1, readyReplicas: <0|1>}
    """,
    "pods/NS/APP-1-<x|y>": """
    kind: Pod, metadata: {labels: {app: <APP|x>}, creationTimestamp: '2027-01-15T08:00:00Z',
      ownerReferences: [{<apiVersion: apps/v1, kind: ReplicaSet, name: APP-1|apiVersion: a.io/v1, kind: Part, name: APP>,
        controller: <true|true|false>}]},
    spec: {nodeName: '<|one|two>', restartPolicy: Always, \(container)},
    status: {phase: <Running|Running|Pending>, conditions: [{type: Ready, status: '<True|False>'}],
      containerStatuses: [{name: app, state: <{running: {}}|{waiting: {reason: CrashLoopBackOff}}>}]}
    """,
    "cronjobs.batch/NS/APP":
      "kind: CronJob, spec: {suspend: <true|false>, jobTemplate: {spec: {template: {spec: {restartPolicy: Never, \(container)}}}}}",
    "jobs.batch/NS/APP-<1|2>": """
    kind: Job, metadata: {ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: APP, controller: true}]},
    status: {conditions: [{type: <Failed|Failed|Complete>, status: 'True'}]}
    """,
    "services/NS/APP":
      "spec: {selector: {app: <APP|x>}, ports: [{port: <80|81>, protocol: TCP, targetPort: <http|90>}]}",
    "endpointslices.discovery.k8s.io/NS/APP": """
    metadata: {labels: {kubernetes.io/service-name: APP}}, ports: [{port: 80}],
    endpoints: [{conditions: {ready: <true|true|false>}}]
    """,
    "ingresses.networking.k8s.io/NS/APP":
      "spec: {rules: [{host: <x|y>, http: {paths: [{path: /, backend: {service: {name: APP, port: {number: 80}}}}]}}]}",
    "networkpolicies.networking.k8s.io/NS/own":
      "spec: {podSelector: {matchLabels: {app: APP}}, policyTypes: [<Ingress|Egress>], ingress: [<|{}>]}",
    "configmaps/NS/APP": "data: {DB_HOST: <db|gone>}",
    "serviceaccounts/NS/APP": "secrets: []",
    "persistentvolumeclaims/NS/APP":
      "spec: {accessModes: [ReadWriteOnce]}, status: {phase: <Bound|Pending>}",
    "resourcequotas/NS/own": "spec: {hard: {pods: '<0|9|9>'}}",
    "limitranges/NS/own": "spec: {limits: [{type: Container, min: {cpu: '<1|1|2>'}}]}",
    "namespaces//NS":
      "metadata: {labels: {pod-security.kubernetes.io/enforce: <baseline|baseline|restricted>}}",
    "nodes//<one|two>": """
    metadata: {labels: {disk: <ssd|hdd>}}, status: {allocatable: {cpu: '<2|4>', pods: '9'},
      conditions: [{type: Ready, status: '<True|True|Unknown>', lastTransitionTime: '2027-01-15T08:00:00Z'}]}
    """,
    "validatingwebhookconfigurations.admissionregistration.k8s.io//hook": """
    webhooks: [{name: a.b.c, failurePolicy: <Fail|Ignore>, sideEffects: None, admissionReviewVersions: [v1],
      clientConfig: {service: {namespace: NS, name: APP, port: 80}},
      rules: [{operations: [CREATE], apiGroups: [''], apiVersions: [v1], resources: [pods]}]}]
    """,
    "customresourcedefinitions.apiextensions.k8s.io//parts.a.io":
      "spec: {group: a.io, scope: Namespaced, names: {kind: Part, plural: parts}}",
    "parts.a.io/NS/APP": """
    apiVersion: a.io/v1, kind: Part,
    status: {conditions: [{type: Ready, status: '<True|False>', lastTransitionTime: '2027-01-15T08:10:00Z'}]}
    """,
  ]

  private static func object(_ index: Int, app: String, in namespace: String, choose: (Int) -> Int)
    throws -> (key: Key, value: [UInt8])
  {
    func expanded(_ template: String) -> String {
      let parts = template.split(omittingEmptySubsequences: false, whereSeparator: "<>".contains)
      return parts.map { part in
        let choices = part.split(separator: "|", omittingEmptySubsequences: false)
        return choices[choose(choices.count)]
      }.joined().replacing("NS", with: namespace).replacing("APP", with: app)
    }
    let key = Key(expanded(templates[index].key))
    let subject = try #require(Subject(key))
    var value = try YAMLReader.read("{\(expanded(templates[index].value))}".utf8).value
    (value.meta.name, value.meta.namespace) = (subject.name, subject.namespace)
    value.meta.uid = key.description
    return (key, value.serialized())
  }

  private static func state(_ objects: [Key: [UInt8]], at time: Int64) -> ClusterState {
    ClusterState(
      entries: objects.map { Entry(key: $0, value: $1, createRevision: 1, modRevision: 1) },
      coverage: Coverage(), time: Timestamp(milliseconds: time))
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func theFindingsAreThoseOfAFullCheck(seed: UInt64) throws {
    var (random, time) = (SplitMix64(seed: seed), Self.start)
    func choose(_ count: Int) -> Int { Int.random(in: 0..<count, using: &random) }
    var (objects, kinds): ([Key: [UInt8]], Set<Finding.Kind>) = ([:], [])
    let namespace = seed % 4 == 0 ? "a" : nil
    let checks = IncrementalChecks(Self.state([:], at: time), namespace: namespace)
    for step in 0..<100 {
      var writes: [Key: [UInt8]?] = [:]
      for _ in 0...choose(5) {
        let (key, value) = try Self.object(
          choose(Self.templates.count), app: ["web", "db"][choose(2)], in: ["a", "b"][choose(2)],
          choose: choose)
        objects[key] = choose(5) == 0 ? nil : value
        writes.updateValue(objects[key], forKey: key)
      }
      let settles = choose(4) == 0
      if settles { time += 60_000 }
      checks.apply(writes, at: Timestamp(milliseconds: time))
      if settles { checks.settle() }
      let full = Set(Checks.findings(in: Self.state(objects, at: time), namespace: namespace))
      let own = Set(checks.findings)
      let wrong =
        settles ? own.symmetricDifference(full) : own.filter(FindingGate().fails).subtracting(full)
      try #require(wrong.isEmpty, "step \(step): \(wrong.map { (own.contains($0), $0.json.text) })")
      kinds.formUnion(full.map(\.kind))
    }
    #expect(kinds.count >= 8)
    checks.apply(objects.mapValues { _ in nil }, at: Timestamp(milliseconds: time))
    checks.settle()
    #expect(checks.findings.isEmpty && checks.keptResultCount == 0)
  }

  @Test(arguments: [10, 100]) func aWriteToAPodChecksOnlyItsWorkload(workloads: Int) throws {
    func object(_ index: Int, _ number: Int) throws -> (Key, [UInt8]) {
      try Self.object(index, app: "app\(number)", in: "a") { $0 > 2 ? 1 : 0 }
    }
    // Deployments, their pods, a policy and a node.
    let objects = try (0..<workloads).flatMap { number in
      try [0, 1, 7, 14].map { try object($0, number) }
    }
    let checks = IncrementalChecks(
      Self.state(Dictionary(objects) { $1 }, at: Self.start), namespace: nil)
    let (before, (key, value)) = (checks.checkCount, try object(1, 1))
    checks.apply([key: value], at: Timestamp(milliseconds: Self.start))
    #expect(checks.checkCount - before == 1)
  }
}
