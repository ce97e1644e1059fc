import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import ControllerManager

/// Controllers of a real server that find related objects through informer indexes.
@Suite struct IndexedLookupTests {
  @Test func controllersFindRelatedObjects() async throws {
    try await CauseCluster.run { cluster in
      try await aRoleThatLosesItsLabelLeavesTheAggregate(cluster)
      try await aPodKeepsItsClaim(cluster)
      try await anOrphanThatGainsALabelIsAdopted(cluster)
    }
  }

  private func aRoleThatLosesItsLabelLeavesTheAggregate(_ cluster: CauseCluster) async throws {
    let roles = ClusterRoleAggregationController.clusterRoles
    func label(_ value: JSONValue, isAggregated: Bool) async throws {
      _ = try await cluster.client.patch(
        roles, namespace: nil, name: "part",
        patch: ["metadata": ["labels": ["rbac.authorization.k8s.io/aggregate-to-view": value]]],
        type: .merge, subresource: nil)
      try await eventually("the rule is in admin: \(isAggregated)") {
        try await cluster.client.get(roles, namespace: nil, name: "admin").text.contains("widgets")
          == isAggregated
      }
    }
    let rule: JSONValue = ["apiGroups": [""], "resources": ["widgets"], "verbs": ["get"]]
    _ = try await cluster.client.create(
      roles, namespace: nil, object: ["metadata": ["name": "part"], "rules": [rule]])
    try await label("true", isAggregated: true)
    try await label(.null, isAggregated: false)
  }

  private func aPodKeepsItsClaim(_ cluster: CauseCluster) async throws {
    func claims() async throws -> [String] {
      try await cluster.list(.persistentVolumeClaims, "").map(\.meta.name)
    }
    for name in ["used", "unused"] {
      try await cluster.create(
        .persistentVolumeClaims, "PersistentVolumeClaim", name,
        #""accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1"}}"#)
    }
    try await cluster.create(
      .pods, "Pod", "user",
      #"$containers,"nodeName":"node","#
        + #""volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"used"}}]"#)
    for name in ["used", "unused"] { try await cluster.delete(.persistentVolumeClaims, name) }
    try await eventually("only the used claim is left") { try await claims() == ["used"] }
    try await cluster.delete(.pods, "user")
    try await eventually("no claim is left") { try await claims().isEmpty }
  }

  private func anOrphanThatGainsALabelIsAdopted(_ cluster: CauseCluster) async throws {
    try await cluster.create(.replicaSets, "ReplicaSet", "web", "$pods")
    try await cluster.waitUntilReady("web", 1)
    try await cluster.create(.pods, "Pod", "orphan", "$containers")
    _ = try await cluster.client.patch(
      .pods, namespace: "default", name: "orphan", patch: ["metadata": ["labels": ["app": "web"]]],
      type: .merge, subresource: nil)
    // Only an adopted pod counts as a surplus replica.
    try await cluster.waitUntilReady("web", 1)
  }
}
