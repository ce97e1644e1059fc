import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import StoreHistory
import Synchronization
import Testing

@testable import CauseSearch
@testable import HistoryFixtures

/// Writes the history of some Deployments in namespace `a`, as users and kubelets would.
final class Story {
  enum Fate {
    case starting, ready, unready
    case crash(reason: String = "Error")
  }

  /// Each query opens one session.
  private final class CountingStore: HistoryStore {
    let base: ReplicaHistory
    let count: Mutex<Int> = Mutex(0)

    init(_ base: ReplicaHistory) { self.base = base }

    func openHistory() async throws -> any HistorySession {
      count.withLock { $0 += 1 }
      return try await base.openHistory()
    }
  }

  /// The queries of the last `why`.
  private(set) var queries: Int = 0

  private let history: TestHistory
  private var seconds: UInt64 = 0
  private var releases: [String: (revision: Revision, template: CoreV1.PodTemplateSpec)] = [:]
  private var pods: [String: CoreV1.Pod] = [:]

  private var lastQuestion: ((Story) async throws -> Diagnosis)?

  private init(_ history: TestHistory) { self.history = history }

  static func run<Value>(_ body: (Story) async throws -> Value) async throws -> Value {
    try await TestHistory.run { history in
      let story = Story(history)
      try await story.write("namespaces//a", [:])
      try await story.write("serviceaccounts/a/default", [:])
      let value = try await body(story)
      try await story.repeatLastQuestionWhileCompacting()
      return value
    }
  }

  /// Requires an answer wherever the history begins.
  private func repeatLastQuestionWhileCompacting() async throws {
    guard let ask = lastQuestion else { return }
    let retained = try await history.source().moment(.latest).retained
    for revision in stride(
      from: retained.lowerBound + 1, through: retained.upperBound, by: 1 + retained.count / 40)
    {
      try await compact(to: revision)
      await #expect(throws: Never.self, "compacted to \(revision)") { try await ask(self) }
    }
  }

  /// The time of the last write, in Unix milliseconds.
  var now: UInt64 { TestHistory.epoch - 86_400_000 + seconds * 1_000 }

  func wait(_ span: UInt64) { seconds += span }

  /// Compacts the history before a revision, and waits until its readers see that.
  func compact(to revision: Revision) async throws {
    _ = try await history.replica.compact(to: revision, timeMilliseconds: now)
    while try await history.source().moment(.latest).retained.lowerBound < revision {
      await Task.yield()
    }
  }

  /// Writes an object three seconds after the last one, so that each is a change of its own.
  @discardableResult
  func write(
    _ key: String, _ value: JSONValue?, by user: String = "alice", cause: Revision = 0,
    subresource: String = ""
  )
    async throws -> Revision
  {
    var value = value
    value?.meta.name = Subject(Key(key))?.name ?? ""
    value?.meta.namespace = Subject(Key(key))?.namespace ?? ""
    seconds += user == "alice" ? 3 : 1
    return try await history.commit(
      key, value,
      by: Provenance(user: user, verb: "update", subresource: subresource, cause: cause),
      at: seconds * 1_000)
  }

  @discardableResult
  func set(_ object: String = "configmaps", _ data: JSONValue) async throws -> Revision {
    try await write(
      "\(object)/a/settings", ["kind": object == "secrets" ? "Secret" : "ConfigMap", "data": data])
  }

  /// Sets members of the container of a Deployment; with none, it only restarts its pods.
  @discardableResult
  func release(_ name: String, _ members: JSONObject = [:]) async throws -> Revision {
    let labels: JSONValue = ["app": .string(name)]
    var template =
      releases[name]?.template
      ?? CoreV1.PodTemplateSpec([
        "metadata": ["labels": labels],
        "spec": [
          "schedulerName": "other", "containers": [["name": "app", "image": .string(name)]],
          "volumes": [["name": "files", "configMap": ["name": "settings", "optional": true]]],
        ],
      ])
    for (key, value) in members { template.spec.containers[0].json[key] = value }
    if members.isEmpty { template.metadata.annotations["restart"] = String(seconds) }
    let revision = try await write(
      "deployments.apps/a/\(name)",
      [
        "kind": "Deployment",
        "spec": ["replicas": 1, "selector": ["matchLabels": labels], "template": template.json],
        "status": ["replicas": 1, "readyReplicas": 1, "updatedReplicas": 1],
      ])
    releases[name] = (revision, template)
    return revision
  }

  /// Starts a pod of the last release. One that gets Ready replaces the earlier ones.
  @discardableResult
  func start(_ name: String, _ fate: Fate = .ready, admit: (inout CoreV1.Pod) -> Void = { _ in })
    async throws -> String
  {
    let owner = "\(name)-\(releases[name]?.revision ?? 0)"
    let key = "pods/a/\(owner)-\(seconds)"
    var pod = CoreV1.Pod(releases[name]?.template.json ?? [:])
    (pod.spec.nodeName, pod.metadata.uid) = ("node", key)
    pod.metadata.ownerReferences = [
      OwnerReference(
        apiVersion: "apps/v1", kind: "ReplicaSet", name: owner, uid: owner, isController: true)
    ]
    admit(&pod)
    pods[key] = pod
    try await write(
      key, pod.json, by: "system:kube-controller-manager", cause: releases[name]?.revision ?? 0)
    try await report(key, fate)
    guard case .ready = fate else { return key }
    for old in pods.keys.sorted() where old != key && old.hasPrefix("pods/a/\(name)-") {
      pods[old] = nil
      try await write(old, nil, by: "system:node:node")
    }
    wait(30)
    return key
  }

  func report(_ key: String, _ fate: Fate, restarts: Int = 0) async throws {
    var (state, isReady): (JSONValue, Bool) = (["running": [:]], false)
    if case .crash(let reason) = fate {
      state = ["terminated": ["exitCode": 1, "reason": .string(reason)]]
    }
    if case .ready = fate { isReady = true }
    pods[key]?.status = CoreV1.PodStatus([
      "phase": "Running", "conditions": [["type": "Ready", "status": isReady ? "True" : "False"]],
      "containerStatuses": [
        [
          "name": "app", "ready": .bool(isReady), "restartCount": JSONValue(restarts),
          "state": state,
        ]
      ],
    ])
    try await write(key, pods[key]?.json, by: "system:node:node")
  }

  func evict(_ key: String) async throws {
    pods[key]?.status = CoreV1.PodStatus(["phase": "Failed", "reason": "Evicted"])
    try await write(key, pods[key]?.json, by: "system:node:node")
  }

  /// Writes a Service, and then its EndpointSlice.
  @discardableResult
  func expose(_ name: String, selecting app: String? = nil) async throws -> Revision {
    let revision = try await write(
      "services/a/\(name)",
      ["spec": ["selector": ["app": .string(app ?? name)], "ports": [["port": 80]]]])
    try await publish(name, isReady: app == nil, cause: revision)
    return revision
  }

  func publish(_ name: String, isReady: Bool, cause: Revision = 0) async throws {
    try await write(
      "endpointslices.discovery.k8s.io/a/\(name)-1",
      [
        "metadata": ["labels": ["kubernetes.io/service-name": .string(name)]],
        "ports": [["port": 80]],
        "endpoints": [["conditions": ["ready": .bool(isReady)]]],
      ], by: "system:kube-controller-manager", cause: cause)
  }

  func why(
    _ name: String = "web", of resource: String = "deployments.apps", log: String? = nil,
    since: UInt64? = nil
  )
    async throws -> Diagnosis
  {
    lastQuestion = { try await $0.why(name, of: resource, log: log, since: since) }
    let store = CountingStore(ReplicaHistory(history.replica))
    var question = Question()
    question.secrets = StoreLogSource(store: store, access: UnrestrictedAccess(showsSecrets: true))
    question.since = since
    question.log = { _, _, _ in log }
    defer { queries = store.count.withLock { $0 } }
    return try await StoreLogSource(store: store, access: UnrestrictedAccess(showsSecrets: false))
      .diagnosis(
        of: .init(resource: resource, namespace: "a", name: name),
        at: history.replica.current().revision, question)
  }
}
