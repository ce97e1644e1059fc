import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import ControllerManager

/// The kinds that make pods, each once on a real API server.
@Suite(.serialized) struct WorkloadTests {
  static func workload(
    _ kind: String, _ apiVersion: String, _ name: String, _ spec: JSONValue,
    pod: JSONValue = ["terminationGracePeriodSeconds": 0]
  ) -> JSONValue {
    var spec = spec
    var pod = pod
    pod["containers"] = [["name": "c", "image": "v1"]]
    spec["template"] = ["metadata": ["labels": ["app": .string(name)]], "spec": pod]
    if kind == "ReplicationController" {
      spec["selector"] = ["app": .string(name)]
    } else if kind != "Job" {
      spec["selector"] = ["matchLabels": ["app": .string(name)]]
    }
    return [
      "apiVersion": .string(apiVersion), "kind": .string(kind),
      "metadata": ["name": .string(name)], "spec": spec,
    ]
  }

  /// A whole cluster with the namespace `work`.
  static func withNamespace(_ body: @escaping @Sendable (HTTPSClient) async throws -> Void)
    async throws
  {
    try await WholeClusterTests().withCluster { client in
      _ = try await client.create(
        .namespaces, namespace: nil,
        object: ["apiVersion": "v1", "kind": "Namespace", "metadata": ["name": "work"]])
      try await body(client)
    }
  }

  static func eventually(
    _ client: HTTPSClient, _ resource: GroupVersionResource, _ name: String, _ key: String,
    is value: JSONValue
  ) async throws {
    try await eventuallyObserved("\(name): \(key) is \(value)") {
      let object = try await client.get(resource, namespace: "work", name: name)
      return (object.at("status", key) == value, object["status"]?.text ?? "")
    }
  }

  @Test func allKindsRun() async throws {
    try await Self.withNamespace { client in
      for (resource, object) in [
        (
          GroupVersionResource.replicationControllers,
          Self.workload("ReplicationController", "v1", "rc", ["replicas": 2])
        ), (.daemonSets, Self.workload("DaemonSet", "apps/v1", "ds", [:])),
        (
          .statefulSets,
          Self.workload("StatefulSet", "apps/v1", "ss", ["replicas": 2, "serviceName": "ss"])
        ),
        (
          .jobs,
          Self.workload(
            "Job", "batch/v1", "job", ["completions": 3, "parallelism": 2],
            pod: ["restartPolicy": "Never"])
        ),
        (
          .podDisruptionBudgets,
          [
            "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": ["name": "rc"],
            "spec": ["minAvailable": 1, "selector": ["matchLabels": ["app": "rc"]]],
          ]
        ),
      ] {
        _ = try await client.create(resource, namespace: "work", object: object)
      }
      try await Self.eventually(client, .replicationControllers, "rc", "readyReplicas", is: 2)
      try await Self.eventually(client, .podDisruptionBudgets, "rc", "disruptionsAllowed", is: 1)
      try await Self.eventually(client, .daemonSets, "ds", "numberAvailable", is: 2)
      try await Self.eventually(client, .statefulSets, "ss", "availableReplicas", is: 2)
      try await Self.eventually(client, .jobs, "job", "succeeded", is: 3)
      try await eventuallyObserved("the job is complete, and its pods are free") {
        let job = try await client.get(.jobs, namespace: "work", name: "job")
        let pods = try await client.list(
          .pods, namespace: "work", options: ListOptions(labelSelector: "app=job"))
        return (
          Conditions.isTrue("Complete", in: job["status"]) && pods.items.count == 3
            && pods.items.allSatisfy(\.meta.finalizers.isEmpty), job.text
        )
      }
      // A new template makes new pods, one after the other.
      let before = try await client.get(.statefulSets, namespace: "work", name: "ss")
      _ = try await client.patch(
        .statefulSets, namespace: "work", name: "ss",
        patch: ["spec": ["template": ["spec": ["containers": [["name": "c", "image": "v2"]]]]]],
        type: .strategicMerge, subresource: nil)
      try await eventuallyObserved("the update is complete") {
        let set = try await client.get(.statefulSets, namespace: "work", name: "ss")
        let (current, update) = (
          set.at("status", "currentRevision"), set.at("status", "updateRevision")
        )
        return (
          current == update && current != before.at("status", "currentRevision"), set.text
        )
      }
    }
  }

  /// Else its end would not be counted.
  @Test func anAdoptedPodOfAJobKeepsItsFinalizer() async throws {
    try await Self.withNamespace { client in
      _ = try await client.create(
        .jobs, namespace: "work",
        object: Self.workload(
          "Job", "batch/v1", "job", ["parallelism": 3, "completions": 3],
          pod: ["restartPolicy": "Never", "nodeSelector": ["no": "node"]]))
      @Sendable func pods() async throws -> [JSONValue] {
        try await client.list(.pods, namespace: "work", options: ListOptions()).items
      }
      try await eventuallyObserved("the pods are there") {
        (try await pods().count == 3, "")
      }
      let made = try await pods()
      for pod in made {
        _ = try await client.patch(
          .pods, namespace: "work", name: pod.meta.name,
          patch: ["metadata": ["ownerReferences": .null]], type: .merge, subresource: nil)
      }
      try await eventuallyObserved("the job has them back") {
        let found = try await pods()
        return (
          Set(found.map(\.meta.uid)) == Set(made.map(\.meta.uid))
            && found.allSatisfy {
              $0.meta.controller?.kind == "Job"
                && $0.meta.finalizers == ["batch.kubernetes.io/job-tracking"]
            }, JSONValue.array(found).text
        )
      }
    }
  }

  @Test func aDeploymentGoesOnWithTheReplicaSetOfAnother() async throws {
    try await Self.withNamespace { client in
      @Sendable func makeDeployment(_ name: String) async throws -> JSONValue {
        var object = Self.workload("Deployment", "apps/v1", "web", ["replicas": 1])
        object.set(.string(name), at: "metadata", "name")
        return try await client.create(.deployments, namespace: "work", object: object)
      }
      @Sendable func replicaSets() async throws -> [JSONValue] {
        try await client.list(.replicaSets, namespace: "work", options: ListOptions()).items
      }
      _ = try await makeDeployment("first")
      try await Self.eventually(client, .deployments, "first", "availableReplicas", is: 1)
      let before = try await replicaSets()
      try await client.delete(
        .deployments, namespace: "work", name: "first",
        options: DeleteOptions(propagationPolicy: "Orphan"))
      try await eventuallyObserved("the replica set is nobody's") {
        let found = try await replicaSets()
        return (found.allSatisfy { $0.meta.controller == nil }, JSONValue.array(found).text)
      }
      let second = try await makeDeployment("second")
      try await Self.eventually(client, .deployments, "second", "availableReplicas", is: 1)
      let after = try await replicaSets()
      #expect(after.map(\.meta.uid) == before.map(\.meta.uid))
      #expect(after.first?.meta.controller?.uid == second.meta.uid)
    }
  }

  /// `admin` and its like are put together out of others, and say by whom.
  @Test func unionsOfRolesAreTheirControllers() async throws {
    try await Self.withNamespace { client in
      try await eventuallyObserved("admin has its rules") {
        let role = try await client.get(
          ClusterRoleAggregationController.clusterRoles, namespace: nil, name: "admin")
        let isTheirs = (role.at("metadata", "managedFields")?.arrayValue ?? []).contains {
          $0["manager"] == "clusterrole-aggregation-controller" && $0["operation"] == "Apply"
        }
        return (isTheirs && role["rules"]?.arrayValue?.isEmpty == false, role.text)
      }
    }
  }

  /// Pods have what they run on until the last of them is gone.
  @Test func aNamespaceLosesItsPodsFirst() async throws {
    try await Self.withNamespace { client in
      try await eventuallyObserved("pods may come") {
        let accounts = try await client.list(
          .serviceAccounts, namespace: "work", options: ListOptions())
        return (!accounts.items.isEmpty, "no service account")
      }
      _ = try await client.create(
        .configMaps, namespace: "work",
        object: ["apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": "settings"]])
      _ = try await client.create(
        .pods, namespace: "work",
        object: [
          "apiVersion": "v1", "kind": "Pod",
          "metadata": ["name": "p", "finalizers": ["example.com/wait"]],
          "spec": ["containers": [["name": "c", "image": "v1"]]],
        ])
      try await client.delete(.namespaces, namespace: nil, name: "work", options: .init())
      try await eventuallyObserved("the pod is waited for") {
        let namespace = try await client.get(.namespaces, namespace: nil, name: "work")
        return (
          Conditions.isTrue("NamespaceFinalizersRemaining", in: namespace["status"]),
          namespace.text
        )
      }
      let settings = try await client.get(.configMaps, namespace: "work", name: "settings")
      #expect(!settings.meta.isBeingDeleted)
      _ = try await client.patch(
        .pods, namespace: "work", name: "p", patch: ["metadata": ["finalizers": .null]],
        type: .merge, subresource: nil)
      try await eventuallyObserved("the namespace is gone") {
        let found = try await ignoringNotFound {
          try await client.get(.namespaces, namespace: nil, name: "work")
        }
        return (found == nil, found?.text ?? "")
      }
    }
  }
}
