import JSONDocument
import KubernetesClient
import KubernetesCore

/// Lets every user who may view a namespace read the built-in `metrics.k8s.io`.
///
/// The controller stores no object under a name that metrics-server uses, so that its manifests and
/// charts install without a conflict.
struct ResourceMetricsController: Sendable {
  private static let clusterRoles = GroupVersionResource(
    group: "rbac.authorization.k8s.io", resource: "clusterroles")

  private static let apiServiceName: String = "v1beta1.metrics.k8s.io"

  static let role: JSONValue = [
    "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
    "metadata": [
      "name": "taffrail:aggregated-metrics-reader",
      "labels": [
        "rbac.authorization.k8s.io/aggregate-to-admin": "true",
        "rbac.authorization.k8s.io/aggregate-to-edit": "true",
        "rbac.authorization.k8s.io/aggregate-to-view": "true",
      ],
    ],
    "rules": [
      [
        "apiGroups": ["metrics.k8s.io"], "resources": ["pods", "nodes"],
        "verbs": ["get", "list", "watch"],
      ]
    ],
  ]

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let queue = WorkQueue<String>()
    return {
      queue.add("metrics.k8s.io", cause: 0)
      await context.run(queue) { _ in
        try await WriteContext.with(WriteCause(reason: "the controllers started")) {
          do {
            _ = try await context.client.create(clusterRoles, namespace: nil, object: role)
          } catch let status as APIStatus where status.reason == "AlreadyExists" {}
          _ = try await ignoringNotFound { try await deleteStoredAPIService(context.client) }
        }
        return nil
      }
    }
  }

  /// Deletes the APIService that earlier builds created, unless a user has changed it.
  private static func deleteStoredAPIService(_ client: any KubernetesClient) async throws {
    let resource = ServedResources.apiServices
    let stored = try await client.get(resource, namespace: nil, name: apiServiceName)
    guard stored.at("spec", "service") == nil, stored.meta.labels.dictionary.isEmpty,
      stored.meta.annotations.dictionary.isEmpty
    else { return }
    try await client.delete(
      resource, namespace: nil, name: apiServiceName,
      options: DeleteOptions(preconditionResourceVersion: stored.meta.resourceVersion))
  }
}
