import TestSupport
import Testing

@testable import ClusterHarness

extension ClusterTests {
  /// Each test creates what it needs and leaves the cluster running, so any selection passes.
  @Suite(.serialized, .needsRuntime(), SharedCluster<TestCluster>())
  struct SharedClusterTests {
    private let cluster: TestCluster

    init() throws { cluster = try #require(TestCluster.current) }

    @Test func discoveryAndNodes() throws { try Discovery.run(cluster) }
    @Test func deploymentWithService() throws { try Workload.run(cluster) }
    @Test func podAdmissionDeadlineAndResize() throws { try PodDecisions.run(cluster) }
    @Test func imagePullsAndHooks() throws { try Images.run(cluster) }
    @Test func kubeletSessionsAndRedaction() throws { try NodeGuards.run(cluster) }
    @Test func dnsHostPortsAndNetworkPolicy() throws { try Names.run(cluster) }
    @Test func proxyAndDNSMetrics() throws { try NodeMetrics.run(cluster) }
    @Test func statefulSetKeepsItsData() throws { try Storage.run(cluster) }
    @Test func documentedExamples() throws { try Examples.run(cluster) }
    @Test func outagesOfTheCorpus() async throws {
      try await runScript(
        "Process/Corpus/run.py", ["--containers"], environment: cluster.shell.environment
      ).expect(status: 0)
    }
    @Test func operatorTestingGuide() throws { try OperatorGuide.run(cluster) }
    @Test func resourceMetricsAndAutoscaler() throws { try Scaling.run(cluster) }
    @Test func editsSelectorsAndOutput() throws { try Edits.run(cluster) }
    @Test func kubectlVersions() throws { try Versions.run(cluster) }
    @Test func leaderLoss() throws { try LeaderLoss.run(cluster) }
    @Test func logCommands() throws { try LogReading.run(cluster) }
    @Test func namespaceRevert() throws { try NamespaceRevert.run(cluster) }
    @Test func badRequests() throws { try BadRequests.run(cluster) }
    @Test func namespaceDeletion() throws { try Removal.run(cluster) }
    @Test func lossOfAllServers() throws { try TotalLoss.run(cluster) }
    @Test func stoppedReplicaDirectory() async throws { try await StoppedFolder.run(cluster) }
  }
}

extension TestCluster {
  /// Creates the namespace `demo` and its default service account, unless they exist.
  func createDemoNamespace() {
    kubectl("apply", "-f", "-", input: "apiVersion: v1\nkind: Namespace\nmetadata: {name: demo}")
      .expect()
    kubectlUntil("get", "serviceaccount", "default", "-n", "demo") { $0.status == 0 }.expect()
  }

  /// Applies `Docs/examples/web.yaml`, and waits until it has exactly its three pods, all ready.
  func deployWeb() throws {
    kubectl("apply", "-f", repository + "/Docs/examples/web.yaml").expect()
    kubectl(
      "rollout", "status", "deployment/web", "-n", "demo", Wait.flag
    ).expect("successfully rolled out")
    let pods = kubectlUntil("get", "pods", "-n", "demo", "-l", "app=web", "-o", "name") {
      $0.output.split(separator: "\n").count == 3
    }
    try #require(pods.output.split(separator: "\n").count == 3, "\(pods)")
  }
}
