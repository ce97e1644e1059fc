import ControlPlane
import Foundation
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import Logging
import NIOConcurrencyHelpers
import Testing

@testable import ControllerManager

/// The causes that the controllers of a real server write to its log.
@Suite struct CauseChainTests {
  /// A server's events, and an administrator's client.
  private final class Cluster: WatchSink {
    let client: HTTPSClient
    private let events: NIOLockedValueBox<[Keyspace.Event]> = NIOLockedValueBox([])

    init(client: HTTPSClient) { self.client = client }

    func receive(_ new: [Keyspace.Event], upTo revision: Revision) {
      events.withLockedValue { $0 += new }
    }

    func end(_ error: StoreError) {}

    /// Describes a write as `VERB RESOURCE[/SUBRESOURCE] NAME[ (REASON)]`.
    private static func describe(_ event: Keyspace.Event) -> String {
      let (path, write) = (event.key.description.split(separator: "/"), event.provenance)
      return "\(write.verb) \(path[0].prefix { $0 != "." })"
        + (write.subresource.isEmpty ? "" : "/\(write.subresource)") + " \(path[path.count - 1])"
        + (write.reason.isEmpty ? "" : " (\(write.reason))")
    }

    /// Waits for `count` chains that each match a list of prefixes, from the effect to the root.
    ///
    /// - Returns: The roots of those chains.
    @discardableResult
    func expect(_ count: Int = 1, _ links: String...) async throws -> [String] {
      var matches: [[String]] = []
      try await WholeClusterTests.eventually("\(links)", seconds: 60) {
        let all = events.withLockedValue { $0 }
        let chains = all.filter { Self.describe($0).hasPrefix(links[0]) }.map { effect in
          sequence(first: effect) { last in all.first { $0.revision == last.provenance.cause } }
            .map(Self.describe)
        }
        matches = chains.filter {
          $0.count == links.count && zip($0, links).allSatisfy { $0.hasPrefix($1) }
        }
        return (matches.count >= count, "\(chains)")
      }
      return matches.compactMap(\.last)
    }

    /// Creates an object in `default`. `$pods` in the spec stands for a selector and a template.
    func create(_ resource: GroupVersionResource, _ kind: String, _ name: String, _ spec: String)
      async throws
    {
      let labels = #"{"app":"\#(name)"}"#
      let pods =
        #""selector":{"matchLabels":\#(labels)},"template":{"metadata":{"labels":\#(labels)},"#
      let text = spec.replacing("$pods", with: pods + #""spec":{$containers}}"#)
        .replacing("$containers", with: #""containers":[{"name":"c","image":"v1"}]"#)
      _ = try await client.create(
        resource, namespace: "default",
        object: [
          "apiVersion": .string(resource.apiVersion), "kind": .string(kind),
          "metadata": ["name": .string(name)], "spec": try JSONValue(parsing: "{\(text)}"),
        ])
    }

    func patch(_ resource: GroupVersionResource, _ name: String, spec: JSONValue) async throws {
      _ = try await client.patch(
        resource, namespace: resource == .nodes ? nil : "default", name: name,
        patch: ["spec": spec],
        type: .merge, subresource: nil)
    }

    func delete(_ resource: GroupVersionResource, _ name: String) async throws {
      try await client.delete(
        resource, namespace: resource == .namespaces ? nil : "default", name: name,
        options: DeleteOptions(propagationPolicy: "Background"))
    }

    func list(_ resource: GroupVersionResource, _ selector: String) async throws -> [JSONValue] {
      try await client.list(resource, namespace: "default", options: .init(labelSelector: selector))
        .items
    }

    func waitUntilReady(_ app: String, _ count: Int) async throws {
      try await WholeClusterTests.eventually("\(count) pods of \(app)") {
        let pods = try await list(.pods, "app=\(app)").map { CoreV1.Pod($0) }
        return (
          pods.count == count && pods.allSatisfy { $0.isReady && $0.isActive }, "\(pods.count)"
        )
      }
    }
  }

  @Test(.timeLimit(.minutes(5))) func eachWriteNamesTheEventThatMadeItNecessary() async throws {
    let directory = NSTemporaryDirectory() + "causes-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    // The node sends no heartbeats.
    let server = try await StandaloneServer(
      dataDirectory: directory,
      reconcilers: Set(StandaloneServer.allReconcilers).subtracting(["nodelifecycle"]),
      logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    ).start()
    let client = try HTTPSClient(
      configuration: KubeConfiguration.load(path: server.kubeconfig),
      options: .init(userAgent: "test"))
    let cluster = Cluster(client: client)
    let store = server.api.registry.store
    let watch = try store.watch(prefix: Key(""), after: store.current().revision, sink: cluster)
    let pods = Informer(client: client, resource: .pods)
    let kubelet = WholeClusterTests.kubelet(pods, client)
    let tasks = [Task { await pods.run() }, Task { await kubelet.run() }]
    do {
      try await WholeClusterTests.register("node", client)
      try await cluster.patch(.nodes, "node", spec: ["taints": .null])
      for scenario in [namespace, deployment, statefulSet, timers, daemonSet] {
        try await scenario(cluster)
      }
      try await cluster.expect(1, "update namespaces/finalize doomed", "delete namespaces doomed")
      try await cluster.expect(1, "delete serviceaccounts default", "delete namespaces doomed")
    } catch {
      Issue.record(error)
    }
    for task in tasks { task.cancel() }
    watch.cancel()
    client.shutDown()
    await server.shutdown()
  }

  private func namespace(_ cluster: Cluster) async throws {
    _ = try await cluster.client.create(
      .namespaces, namespace: nil,
      object: ["apiVersion": "v1", "kind": "Namespace", "metadata": ["name": "doomed"]])
    try await cluster.expect(1, "create serviceaccounts default", "create namespaces doomed")
    try await cluster.delete(.namespaces, "doomed")
  }

  private func deployment(_ cluster: Cluster) async throws {
    try await cluster.create(.deployments, "Deployment", "web", #""replicas":4,$pods"#)
    try await cluster.expect(
      4, "create pods web-", "create replicasets web-", "create deployments web")
    try await cluster.waitUntilReady("web", 4)
    try await cluster.create(
      .services, "Service", "web", #""selector":{"app":"web"},"ports":[{"port":80}]"#)
    try await cluster.expect(1, "create endpointslices web-", "create services web")
    try await cluster.expect(1, "create endpoints web", "create services web")
    try await cluster.create(
      .podDisruptionBudgets, "PodDisruptionBudget", "web",
      #""minAvailable":1,"selector":{"matchLabels":{"app":"web"}}"#)
    try await cluster.expect(1, "update poddisruptionbudgets/status", "create poddisruptionbudgets")

    // Each replacement names its own lost pod, whatever its siblings do meanwhile.
    let lost = try await cluster.list(.pods, "app=web").prefix(3).map(\.meta.name)
    for name in lost { try await cluster.delete(.pods, name) }
    let roots = try await cluster.expect(3, "create pods web-", "delete pods web-")
    #expect(roots.sorted() == lost.map { "delete pods \($0)" }.sorted())
    try await cluster.waitUntilReady("web", 4)

    try await cluster.patch(
      .deployments, "web", spec: ["template": ["metadata": ["annotations": ["v": "2"]]]])
    try await cluster.expect(
      4, "delete pods web-", "patch replicasets web-", "patch deployments web")
    try await cluster.waitUntilReady("web", 4)
    // A status write would conflict with the rescale, and leave it to the autoscaler's timer.
    try await WholeClusterTests.eventually("the end of the rollout") {
      let web = try await cluster.client.get(.deployments, namespace: "default", name: "web")
      let status = web["status"] ?? [:]
      let isComplete =
        Conditions.find("Progressing", in: status)?["reason"] == "NewReplicaSetAvailable"
        && status["observedGeneration"] == web.at("metadata", "generation")
        && status["terminatingReplicas"]?.intValue ?? 0 == 0
      return (isComplete, "\(status)")
    }
    try await cluster.create(
      .horizontalPodAutoscalers, "HorizontalPodAutoscaler", "web",
      #""minReplicas":5,"maxReplicas":5,"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"web"}"#
    )
    try await cluster.expect(
      1, "create pods web-", "patch replicasets web-",
      "update deployments/scale web (autoscaler web wants 5 replicas",
      "create horizontalpodautoscalers")
    try await cluster.waitUntilReady("web", 5)

    // Without its selector the Service keeps no address, in slices of either controller.
    try await cluster.patch(.services, "web", spec: ["selector": .null])
    try await cluster.expect(1, "delete endpointslices web-", "patch services web")
    try await cluster.expect(1, "update endpoints web", "patch services web")
    try await WholeClusterTests.eventually("no stale endpoints") {
      let slices = try await cluster.list(.endpointSlices, "kubernetes.io/service-name=web")
      return (slices.allSatisfy { DiscoveryV1.EndpointSlice($0).endpoints.isEmpty }, "\(slices)")
    }
    try await cluster.delete(.deployments, "web")
    try await cluster.expect(
      5, "delete pods web-", "delete replicasets web-", "delete deployments web")
  }

  private func statefulSet(_ cluster: Cluster) async throws {
    try await cluster.create(.statefulSets, "StatefulSet", "db", #""replicas":2,$pods"#)
    try await cluster.expect(2, "create pods db-", "create statefulsets db")
    try await cluster.waitUntilReady("db", 2)
    // A template that no node fits, then its revert.
    for selector: JSONValue in [["absent": "label"], .null] {
      try await cluster.patch(
        .statefulSets, "db", spec: ["template": ["spec": ["nodeSelector": selector]]])
      try await cluster.expect(
        selector.isNull ? 2 : 1, "create pods db-1", "delete pods db-1", "patch statefulsets db")
    }
    try await cluster.waitUntilReady("db", 2)
    try await cluster.create(
      .persistentVolumeClaims, "PersistentVolumeClaim", "data",
      #""accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1"}}"#)
    try await cluster.delete(.persistentVolumeClaims, "data")
    try await cluster.expect(
      1, "update persistentvolumeclaims data", "delete persistentvolumeclaims data")
  }

  private func timers(_ cluster: Cluster) async throws {
    let job = #""template":{"spec":{"restartPolicy":"POLICY",$containers}}"#
    let (ending, endless) = (
      job.replacing("POLICY", with: "Never"), job.replacing("POLICY", with: "OnFailure")
    )
    try await cluster.create(.jobs, "Job", "late", #""activeDeadlineSeconds":3,\#(endless)"#)
    try await cluster.create(
      .jobs, "Job", "twice", #""completions":2,"ttlSecondsAfterFinished":1,\#(ending)"#)
    try await cluster.create(
      .cronJobs, "CronJob", "tick", #""schedule":"@every 1s","jobTemplate":{"spec":{\#(ending)}}"#)
    try await cluster.create(
      .deployments, "Deployment", "slow",
      #""progressDeadlineSeconds":2,"replicas":1,"#
        + #""selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},"#
        + #""spec":{"schedulerName":"absent",$containers}}"#)
    try await cluster.expect(1, "create pods tick-", "create jobs tick-")
    try await cluster.delete(.cronJobs, "tick")
    try await cluster.expect(1, "update cronjobs/status tick (schedule \"@every 1s\" was due at 2")
    try await cluster.expect(
      1, "create pods twice-", "update pods/status twice-", "create pods/binding",
      "create pods twice-", "create jobs twice")
    try await cluster.expect(1, "delete jobs twice (ttlSecondsAfterFinished (1 s) ran out)")
    try await cluster.expect(1, "update jobs/status late (activeDeadlineSeconds (3 s) ran out)")
    try await cluster.expect(
      1, "update deployments/status slow (no progress for progressDeadlineSeconds (2 s))")
  }

  private func daemonSet(_ cluster: Cluster) async throws {
    try await cluster.create(.daemonSets, "DaemonSet", "agent", "$pods")
    try await cluster.expect(1, "create pods agent-", "create daemonsets agent")
    try await cluster.waitUntilReady("agent", 1)
    try await cluster.patch(
      .nodes, "node", spec: ["taints": [["key": "k", "effect": "NoExecute"]]])
    try await cluster.expect(1, "delete pods agent-", "patch nodes node")
    try await cluster.waitUntilReady("agent", 0)
    try await cluster.patch(.nodes, "node", spec: ["taints": .null])
    try await cluster.expect(1, "create pods agent-", "patch nodes node")
  }
}
