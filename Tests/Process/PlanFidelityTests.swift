import ChangePlan
import ClusterFork
import JSONDocument
import KubernetesClient
import KubernetesCore
import LogTools
import Logging
import TestSupport
import Testing

@testable import ClusterHarness

/// Applies random changes to a fork and to the cluster that it was made from, and compares them.
@Suite(.needsRunner, .serialized, SharedCluster<PlanCluster>())
struct PlanFidelityTests {
  enum Change: UInt64, CaseIterable {
    case scale, image, largeRequests, nodeSelector, deletePod, deleteWorkload, serviceSelector
    case quota, evictWithBudget, evictWithVolume, claims
  }

  /// One request. It gets the pods that the cluster and its fork have in common.
  private typealias Step = (HTTPSClient, _ pods: [CoreV1.Pod]) async throws -> Void

  private static let seed: UInt64 = 39

  /// Each change follows a random harmless one, on a workload of a random size and strategy.
  @Test(arguments: Change.allCases)
  func aForkEndsAsTheClusterDoes(change: Change) async throws {
    let cluster = try #require(PlanCluster.current)
    var random = SplitMix64(seed: Self.seed, stream: change.rawValue)
    let namespace = "change-\(change.rawValue)"
    let replicas = Int.random(in: 2...4, using: &random)
    try await cluster.createShop(
      namespace, replicas: replicas, minAvailable: Bool.random(using: &random) ? 1 : 5,
      maxUnavailable: Int.random(in: 0...1, using: &random))
    for change in [Bool.random(using: &random) ? Change.scale : .image, change] {
      for step in Self.steps(of: change, in: namespace, random: &random) {
        try await compare(step, in: namespace, of: cluster)
      }
    }
  }

  private func compare(_ step: Step, in namespace: String, of cluster: PlanCluster) async throws {
    let before = try await NamespaceState(of: namespace, client: cluster.client)
    let pods = try await cluster.client.list(.pods, namespace: namespace, options: .init()).items
      .map(CoreV1.Pod.init)
    let wasStranded = try await strandedDatabases(cluster.client)
    /// Returns the status code of a denial.
    func run(_ client: HTTPSClient) async throws -> Int? {
      do { try await step(client, pods) } catch let status as APIStatus { return status.code }
      return nil
    }
    let fork = try await Fork.start(
      cluster.state(), options: ForkOptions(),
      logger: Logger(label: "fork") { _ in SwiftLogNoOpLogHandler() })
    let prediction: (denial: Int?, state: NamespaceState, plan: Consequences)
    do {
      let client = try HTTPSClient(
        configuration: fork.configuration, options: .init(retryBudgetMilliseconds: 0))
      defer { client.shutDown() }
      let denial = try await run(client)
      #expect(await fork.settle(timeout: .seconds(120)))
      let state = try await NamespaceState(of: namespace, client: client)
      prediction = (denial, state, Consequences(fork.outcome()))
      await fork.stop()
    } catch {
      await fork.stop()
      throw error
    }

    let client = try HTTPSClient(
      configuration: cluster.client.configuration, options: .init(retryBudgetMilliseconds: 0))
    defer { client.shutDown() }
    let denial = try await run(client)
    #expect(denial == prediction.denial && [nil, 429].contains(denial))
    var after = before
    try await eventuallyObserved("the fork's \(prediction.state)") {
      after = try await NamespaceState(of: namespace, client: client)
      return (after == prediction.state, "\(after)")
    }

    // The report has to say what the cluster did.
    let report = Comment(rawValue: prediction.plan.json.text)
    let harm = prediction.plan.findings.filter { $0.severity == .harm }
    func count(_ kind: Finding.Kind) -> Int {
      harm.filter { $0.kind == kind }.map(\.count).reduce(0, +)
    }
    func volumes(_ state: NamespaceState) -> Int { state.lines.count { $0.hasPrefix("volume") } }
    let losesEndpoints = before.endpoints > 0 && after.endpoints == 0
    #expect(count(.podsPending) == max(0, after.pendingPods - before.pendingPods), report)
    #expect(count(.serviceWithoutEndpoints) == (losesEndpoints ? 1 : 0), report)
    #expect(count(.claimDeleted) == max(0, volumes(before) - volumes(after)), report)
    #expect(count(.evictionBlocked) == (denial == 429 ? 1 : 0), report)
    // The pod of a local volume cannot come back while its node is cordoned.
    let stranded = try await strandedDatabases(client).subtracting(wasStranded).count
    #expect(count(.podUnschedulable) == stranded, report)
    let isHarmed =
      stranded > 0 || losesEndpoints || denial != nil || after.pendingPods > before.pendingPods
      || after.missingPods > before.missingPods || after.workloads < before.workloads
      || volumes(after) < volumes(before)
    #expect(prediction.plan.isHarmful == isHarmed, report)
  }

  /// Returns the namespaces whose database runs on a cordoned node. All cases share the nodes.
  private func strandedDatabases(_ client: HTTPSClient) async throws -> Set<String> {
    let cordoned = try await client.list(.nodes, namespace: nil, options: .init()).items
      .filter { CoreV1.Node($0).spec.unschedulable == true }.map(\.meta.name)
    let pods = try await client.list(.pods, namespace: nil, options: .init(labelSelector: "app=db"))
    return Set(
      pods.items.filter { cordoned.contains(CoreV1.Pod($0).spec.nodeName) }.map(\.meta.namespace))
  }

  private static func steps(of change: Change, in namespace: String, random: inout SplitMix64)
    -> [Step]
  {
    func patch(_ resource: GroupVersionResource, _ name: String, _ spec: JSONValue) -> Step {
      { client, _ in
        _ = try await client.patch(
          resource, namespace: namespace, name: name, patch: ["spec": spec], type: .strategicMerge,
          subresource: nil)
      }
    }
    func podSpec(_ spec: JSONValue) -> Step {
      patch(.deployments, "web", ["template": ["spec": spec]])
    }
    func delete(_ resource: GroupVersionResource, _ name: String) -> Step {
      { client, _ in
        try await client.delete(resource, namespace: namespace, name: name, options: .init())
      }
    }
    /// Cordons the node of one pod, evicts the pod, and uncordons the node.
    func drain(_ app: String) -> [Step] {
      func cordon(_ node: String, _ isCordoned: Bool, _ client: HTTPSClient) async throws {
        _ = try await client.patch(
          .nodes, namespace: nil, name: node, patch: ["spec": ["unschedulable": .bool(isCordoned)]],
          type: .merge, subresource: nil)
      }
      func victim(_ pods: [CoreV1.Pod]) throws -> CoreV1.Pod {
        try #require(pods.first { $0.metadata.label("app") == app })
      }
      return [
        { client, pods in try await cordon(victim(pods).spec.nodeName, true, client) },
        { client, pods in
          let name = try victim(pods).metadata.name
          _ = try await client.create(
            .pods, namespace: namespace,
            object: [
              "apiVersion": "policy/v1", "kind": "Eviction", "metadata": ["name": .string(name)],
            ], subresource: (name, "eviction"))
        },
        { client, _ in
          for node in try await client.list(.nodes, namespace: nil, options: .init()).items {
            try await cordon(node.meta.name, false, client)
          }
        },
      ]
    }
    let number = Int.random(in: 2...4, using: &random)
    switch change {
    case .scale: return [patch(.deployments, "web", ["replicas": JSONValue(number)])]
    case .image:
      return [podSpec(["containers": [["name": "app", "image": .string("app:\(number)")]]])]
    case .largeRequests:
      let requests: JSONValue = ["cpu": JSONValue(number * 50)]
      return [podSpec(["containers": [["name": "app", "resources": ["requests": requests]]]])]
    case .nodeSelector:
      return ["linux", "plan9"].map { podSpec(["nodeSelector": ["kubernetes.io/os": $0]]) }
    case .deletePod:
      return [
        { client, pods in
          try await delete(.pods, pods[number % pods.count].metadata.name)(client, [])
        }
      ]
    case .deleteWorkload: return [delete(.deployments, "web")]
    case .serviceSelector:
      return ["db", "typo"].map { patch(.services, "web", ["selector": ["app": $0]]) }
    case .quota:
      return [
        { client, pods in
          _ = try await client.create(
            GroupVersionResource(resource: "resourcequotas"), namespace: namespace,
            object: [
              "metadata": ["name": "pods"], "spec": ["hard": ["pods": JSONValue(pods.count + 1)]],
            ])
        }, patch(.deployments, "web", ["replicas": JSONValue(4 + number)]),
      ]
    case .evictWithBudget:
      return [1, 5].flatMap {
        [patch(.podDisruptionBudgets, "web", ["minAvailable": $0])] + drain("web")
      }
    case .evictWithVolume: return drain("db")
    case .claims:
      return [
        patch(.statefulSets, "db", ["replicas": JSONValue(number)]),
        patch(.statefulSets, "db", ["replicas": 1]), delete(.persistentVolumeClaims, "data-db-1"),
      ]
    }
  }
}
