import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import ClusterHarness

/// Takeover and fencing of the controllers and the scheduler among three real servers.
@Suite(.needsRunner) struct TakeoverProcessTests {
  private static let leases: String = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"
  private static let controllers: String = "kube-controller-manager"

  /// Three servers with warm caches, and a node without a kubelet.
  private static func start() async throws -> RunningCluster {
    let cluster = try await RunningCluster.start()
    for id in 1...3 { try await warm(id, cluster) }
    let client = try cluster.home.client(1)
    let node = try await client.post(
      "/api/v1/nodes",
      #"{"metadata":{"name":"n"},"status":{"allocatable":{"cpu":"8","memory":"8Gi","pods":"2000"},"#
        + #""conditions":[{"type":"Ready","status":"True"}]}}"#)
    #expect(node.status == 201, "\(node)")
    return cluster
  }

  private static func warm(_ id: Int, _ cluster: RunningCluster) async throws {
    try await eventually {
      let lines = cluster.processes[id - 1].output.split(separator: "\n")
      return [controllers, "kube-scheduler"].allSatisfy { lease in
        lines.contains {
          $0.contains(lease) && ($0.contains("on standby") || $0.contains("became the leader"))
        }
      }
    }
  }

  /// Returns the ID of the server that holds the controllers' Lease, or 0.
  private static func holder(_ client: APIClient) async throws -> Int {
    let record = LeaseRecord(lease: try await client.get(leases + controllers).json)
    return Int(record.holder.dropFirst("server-".count)) ?? 0
  }

  /// The holder is paused while a pod's creation waits for a webhook, past every local check.
  @Test func aPausedLeaderWritesNothingAfterItWakes() async throws {
    let cluster = try await Self.start()
    defer { for process in cluster.processes { process.signal(SIGKILL) } }
    let old = try await Self.holder(cluster.home.client(1))
    let client = try cluster.home.client(old % 3 + 1)
    let (calls, called) = AsyncStream.makeStream(of: (any Channel).self)
    let webhook = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        called.yield(channel)
        return channel.eventLoop.makeSucceededVoidFuture()
      }.bind(host: "127.0.0.1", port: 0).get()
    defer { webhook.close(promise: nil) }
    let webhooks = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    let objects = [
      webhooks: """
      {"metadata":{"name":"w"},"webhooks":[{"name":"hold.example.com","failurePolicy":"Ignore",
      "timeoutSeconds":30,"sideEffects":"None","admissionReviewVersions":["v1"],
      "clientConfig":{"url":"https://127.0.0.1:\(webhook.localAddress?.port ?? 0)"},
      "rules":[{"operations":["CREATE"],"apiGroups":[""],"apiVersions":["v1"],"resources":["pods"]}]}]}
      """,
      "/apis/apps/v1/namespaces/default/replicasets": """
      {"metadata":{"name":"r"},"spec":{"selector":{"matchLabels":{"a":"b"}},"template":
      {"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}}
      """,
    ]
    for (path, object) in objects.sorted(by: { $0.key < $1.key }) {
      try #require(await client.post(path, object).status == 201)
    }
    let call = try #require(await calls.first { _ in true })
    cluster.processes[old - 1].signal(SIGSTOP)
    try await webhook.close()
    // Closing the listener also closes a connection that it has not registered yet.
    call.close(promise: nil)
    try await call.closeFuture.get()

    func pods() async throws -> [JSONValue] {
      try await client.get("/api/v1/namespaces/default/pods").json["items"]?.arrayValue ?? []
    }
    try await eventually { try await pods().contains { $0.at("spec", "nodeName") == "n" } }
    cluster.processes[old - 1].signal(SIGCONT)
    try await cluster.processes[old - 1].printed("is no longer the leader")
    // It returns to standby only after its workers have ended.
    try await eventually {
      let lines = cluster.processes[old - 1].output.split(separator: "\n")
      return lines.last { $0.contains("leader.\(Self.controllers)") }?.contains("on standby")
        == true
    }
    try await cluster.stop()
    let log = try await runTaffrail([
      "log", "list", "--object", "pods", "--data", cluster.home.serverFolder(old),
    ])
    let writes = log.output.split(separator: "\n").filter { $0.contains("replicaset-controller") }
    #expect(writes.count == 1, "\(log)")
  }

  /// Each Lease lasts an hour, so only the report of the death or the release can hand it over.
  @Test(arguments: [SIGKILL, SIGTERM]) func aDeadHolderIsReplacedBeforeItsLeaseExpires(
    signal: Int32
  ) async throws {
    let cluster = try await Self.start()
    defer { for process in cluster.processes { process.signal(SIGKILL) } }
    let old = try await Self.holder(cluster.home.client(1))
    let client = try cluster.home.client(old % 3 + 1)
    let extended = try await client.request(
      "PATCH", Self.leases + Self.controllers,
      body: Array(#"{"spec":{"leaseDurationSeconds":3600}}"#.utf8),
      contentType: "application/merge-patch+json")
    #expect(extended.status == 200)
    try await cluster.processes[old - 1].stop(signal)
    try await eventually { ![0, old].contains(try await Self.holder(client)) }
  }

  @Test func killLeaderScalesADeploymentThroughTheKill() async throws {
    let cluster = try await Self.start()
    let home = cluster.home
    let endpoint = try ServerProcess(
      ["endpoint", "--config", home.configuration], environment: home.environment)
    defer { for process in cluster.processes + [endpoint] { process.signal(SIGKILL) } }
    try await endpoint.printed("listening")
    let drill = try ServerProcess(
      ["cluster", "kill-leader", "--writers", "1", "--config", home.configuration],
      environment: home.environment)
    try await drill.printed("is the leader")
    let index = try #require(
      cluster.processes.firstIndex { drill.output.contains("(pid \($0.pid))") })
    #expect(try await cluster.processes[index].ended().exit == .killed(signal: SIGKILL))
    _ = try await cluster.restart(index + 1)
    // The node has no kubelet to confirm the deletion of the drill's pods.
    let client = try home.client(index + 1)
    try await eventually {
      let namespaces = try await client.get("/api/v1/namespaces").json["items"]?.arrayValue ?? []
      guard let own = namespaces.first(where: { $0.meta.name.hasPrefix("failover-") }) else {
        return true
      }
      if own.meta.isBeingDeleted {
        _ = try await client.request(
          "DELETE", "/api/v1/namespaces/\(own.meta.name)/pods?gracePeriodSeconds=0")
      }
      return false
    }
    let end = try await drill.ended()
    end.expect("no pod was created or bound twice (12 created, 12 bound)", status: 0)
    let steps = [
      "killed", "new leader", "first write", "reconciling resumed", "scheduling resumed",
    ]
    let positions = steps.compactMap { end.output.range(of: "ms  \($0)")?.lowerBound }
    #expect(positions.count == steps.count && positions == positions.sorted(), "\(end)")
    #expect(!end.output.contains("note:"), "\(end)")
  }
}
