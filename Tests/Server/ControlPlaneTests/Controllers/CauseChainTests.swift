import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import ControllerManager

/// The causes that the workload controllers of a real server write to its log.
@Suite struct CauseChainTests {
  @Test func eachWriteNamesTheEventThatMadeItNecessary() async throws {
    try await CauseCluster.run { cluster in
      for scenario in [namespace, deployment, statefulSet, timers, daemonSet] {
        try await scenario(cluster)
      }
      try await cluster.expect(1, "update namespaces/finalize doomed", "delete namespaces doomed")
      try await cluster.expect(1, "delete serviceaccounts default", "delete namespaces doomed")
    }
  }

  private func namespace(_ cluster: CauseCluster) async throws {
    _ = try await cluster.client.create(
      .namespaces, namespace: nil,
      object: ["apiVersion": "v1", "kind": "Namespace", "metadata": ["name": "doomed"]])
    try await cluster.expect(1, "create serviceaccounts default", "create namespaces doomed")
    try await cluster.expect(1, "create configmaps kube-root-ca.crt", "create namespaces doomed")
    try await cluster.delete(.namespaces, "doomed")
  }

  private func deployment(_ cluster: CauseCluster) async throws {
    try await cluster.create(.deployments, "Deployment", "web", #""replicas":4,$pods"#)
    try await cluster.expect(
      4, "create pods web-", "create replicasets web-", "create deployments web")
    try await waitForRollout(4, cluster)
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
    try await waitForRollout(4, cluster)

    try await cluster.patch(
      .deployments, "web", spec: ["template": ["metadata": ["annotations": ["v": "2"]]]])
    try await cluster.expect(
      4, "delete pods web-", "patch replicasets web-", "patch deployments web")
    // A status write would conflict with the rescale, and leave it to the autoscaler's timer.
    try await waitForRollout(4, cluster)
    try await cluster.create(
      .horizontalPodAutoscalers, "HorizontalPodAutoscaler", "web",
      #""minReplicas":5,"maxReplicas":5,"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"web"}"#
    )
    try await cluster.expect(
      1, "create pods web-", "patch replicasets web-",
      "update deployments/scale web (autoscaler web wants 5 replicas",
      "create horizontalpodautoscalers")
    try await waitForRollout(5, cluster)

    // Without its selector the Service keeps no address, in slices of either controller.
    try await cluster.patch(.services, "web", spec: ["selector": .null])
    try await cluster.expect(1, "delete endpointslices web-", "patch services web")
    try await cluster.expect(1, "update endpoints web", "patch services web")
    try await eventuallyObserved("no stale endpoints") {
      let slices = try await cluster.list(.endpointSlices, "kubernetes.io/service-name=web")
      return (slices.allSatisfy { DiscoveryV1.EndpointSlice($0).endpoints.isEmpty }, "\(slices)")
    }
    try await cluster.delete(.deployments, "web")
    try await cluster.expect(
      5, "delete pods web-", "delete replicasets web-", "delete deployments web")
  }

  /// Waits until the Deployment's status reports its pods. The controllers have then handled the
  /// pods' events, which could otherwise arrive during the next step and cause its writes.
  private func waitForRollout(_ replicas: Int, _ cluster: CauseCluster) async throws {
    try await cluster.waitUntilReady("web", replicas)
    try await eventuallyObserved("the end of the rollout") {
      let web = try await cluster.client.get(.deployments, namespace: "default", name: "web")
      let status = web["status"] ?? [:]
      let isComplete =
        Conditions.find("Progressing", in: status)?["reason"] == "NewReplicaSetAvailable"
        && status["observedGeneration"] == web.at("metadata", "generation")
        && status["terminatingReplicas"]?.intValue ?? 0 == 0
        && ["replicas", "updatedReplicas", "availableReplicas"].allSatisfy {
          status[$0] == .int(Int64(replicas))
        }
      return (isComplete, "\(status)")
    }
  }

  private func statefulSet(_ cluster: CauseCluster) async throws {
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
    // With a class that does not exist, the volume controller writes nothing after the deletion.
    try await cluster.create(
      .persistentVolumeClaims, "PersistentVolumeClaim", "data",
      #""storageClassName":"absent","accessModes":["ReadWriteOnce"],"#
        + #""resources":{"requests":{"storage":"1"}}"#)
    try await cluster.delete(.persistentVolumeClaims, "data")
    try await cluster.expect(
      1, "update persistentvolumeclaims data", "delete persistentvolumeclaims data")
  }

  private func timers(_ cluster: CauseCluster) async throws {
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
    try await cluster.expect(1, "update cronjobs/status tick (schedule \"@every 1s\" was due at 2")
    try await cluster.delete(.cronJobs, "tick")
    try await cluster.expect(
      1, "create pods twice-", "update pods/status twice-", "create pods/binding",
      "create pods twice-", "create jobs twice")
    try await cluster.expect(1, "delete jobs twice (ttlSecondsAfterFinished (1 s) ran out)")
    try await cluster.expect(1, "update jobs/status late (activeDeadlineSeconds (3 s) ran out)")
    try await cluster.expect(
      1, "update deployments/status slow (no progress for progressDeadlineSeconds (2 s))")
  }

  private func daemonSet(_ cluster: CauseCluster) async throws {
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
