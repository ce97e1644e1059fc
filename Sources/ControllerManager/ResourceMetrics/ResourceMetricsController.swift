import JSONDocument
import KubernetesClient
import KubernetesCore

/// Turns on the API `metrics.k8s.io`, which API servers answer for while its APIService names no
/// other server, and lets everybody read it who may view a namespace.
///
/// Both objects are made once, when the controllers start, and stay as their users change them: so
/// somebody can put another metrics server in its place.
struct ResourceMetricsController: Sendable {
  private static let clusterRoles = GroupVersionResource(
    group: "rbac.authorization.k8s.io", resource: "clusterroles")

  /// Group and version as upstream's metrics server registers them.
  static let apiService: JSONValue = [
    "apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService",
    "metadata": ["name": "v1beta1.metrics.k8s.io"],
    "spec": [
      "group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 100,
      "versionPriority": 100,
    ],
  ]

  static let role: JSONValue = [
    "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
    "metadata": [
      "name": "system:aggregated-metrics-reader",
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
        for (resource, object) in [(ServedResources.apiServices, apiService), (clusterRoles, role)]
        {
          do {
            _ = try await context.client.create(resource, namespace: nil, object: object)
          } catch let status as APIStatus where status.reason == "AlreadyExists" {}
        }
        return nil
      }
    }
  }
}
