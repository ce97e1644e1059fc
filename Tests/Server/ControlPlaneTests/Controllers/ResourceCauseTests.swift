import Crypto
import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing
import X509

@testable import ControllerManager

/// The causes that the storage, network and access controllers of a real server write to its log.
@Suite struct ResourceCauseTests {
  private static let claim: String =
    #""storageClassName":"manual","accessModes":["ReadWriteOnce"],"#
    + #""resources":{"requests":{"storage":"1"}}"#

  @Test func eachWriteNamesTheEventThatMadeItNecessary() async throws {
    try await CauseCluster.run { cluster in
      for scenario in [
        prepare, quota, certificate, token, loadBalancers, volume, roles, mirroring, podClaims,
      ] {
        try await scenario(cluster)
      }
      try await cluster.delete(.services, "counted")
      try await cluster.expect(1, "update resourcequotas/status limit", "delete services counted")
      try await cluster.delete(.persistentVolumeClaims, "data")
      try await cluster.expect(
        1, "update persistentvolumes/status disk", "update persistentvolumeclaims data",
        "delete persistentvolumeclaims data")
      try await cluster.delete(.serviceAccounts, "robot")
      try await cluster.expect(1, "delete secrets token", "delete serviceaccounts robot")
      try await setAddress("192.0.2.2", cluster)
      try await cluster.expect(8, "update services/status lb-", "patch nodes/status node")
    }
  }

  /// Creates the objects that the scenarios refer to. Their events are handled before a scenario
  /// begins, so they cannot be its cause.
  private func prepare(_ cluster: CauseCluster) async throws {
    try await setAddress("192.0.2.1", cluster)
    // Its status shows that the load balancer controller has run and knows the address.
    try await createLoadBalancer("first", port: 8000, cluster)
    try await eventually("the address of the first load balancer") {
      try await cluster.client.get(.services, namespace: "default", name: "first")["status"]?.text
        .contains("192.0.2.1") == true
    }
    try await create(.serviceAccounts, "ServiceAccount", "robot", in: "default", cluster, [:])
    try await cluster.create(.services, "Service", "manual", #""ports":[{"port":80}]"#)
    try await cluster.create(
      .resourceClaimTemplates, "ResourceClaimTemplate", "gpu",
      #""spec":{"devices":{"requests":[{"name":"a","exactly":{"deviceClassName":"gpu"}}]}}"#)
    try await create(
      .persistentVolumes, "PersistentVolume", "disk", in: nil, cluster,
      [
        "spec": [
          "storageClassName": "manual", "accessModes": ["ReadWriteOnce"],
          "capacity": ["storage": "1"], "hostPath": ["path": "/data"],
        ]
      ])
    try await cluster.expect(
      1, "update persistentvolumes/status disk", "create persistentvolumes disk")
    try await create(
      ClusterRoleAggregationController.clusterRoles, "ClusterRole", "union", in: nil, cluster,
      ["aggregationRule": ["clusterRoleSelectors": [["matchLabels": ["part": "union"]]]]])
    try await cluster.expect(1, "apply clusterroles union", "create clusterroles union")
  }

  private func quota(_ cluster: CauseCluster) async throws {
    try await cluster.create(
      .services, "Service", "counted", #""type":"NodePort","ports":[{"port":1}]"#)
    try await cluster.create(
      ResourceQuotaController.quotas, "ResourceQuota", "limit",
      #""hard":{"services.nodeports":"100"}"#)
    try await cluster.expect(1, "update resourcequotas/status limit", "create resourcequotas limit")
  }

  private func volume(_ cluster: CauseCluster) async throws {
    try await cluster.create(.persistentVolumeClaims, "PersistentVolumeClaim", "data", Self.claim)
    try await cluster.expect(
      1, "update persistentvolumes disk", "create persistentvolumeclaims data")
    // The binding's last write, which would otherwise be newer than a later step.
    try await eventually("the claim is bound") {
      try await cluster.client.get(.persistentVolumeClaims, namespace: "default", name: "data")
        .at("status", "phase") == "Bound"
    }
  }

  private func token(_ cluster: CauseCluster) async throws {
    var secret: JSONValue = ["type": .string(TokenSecret.type)]
    secret.set("robot", at: "metadata", "annotations", TokenSecret.accountName)
    try await create(.secrets, "Secret", "token", in: "default", cluster, secret)
    try await cluster.expect(1, "update secrets token", "create secrets token")
  }

  /// One pass serves all Services, yet each status names its own Service.
  private func loadBalancers(_ cluster: CauseCluster) async throws {
    try await withThrowingDiscardingTaskGroup { group in
      for number in 1...8 {
        group.addTask { try await createLoadBalancer("lb-\(number)", port: 8000 + number, cluster) }
      }
    }
    for number in 1...8 {
      try await cluster.expect(
        1, "update services/status lb-\(number)", "create services lb-\(number)")
    }
    try await createLoadBalancer("cloud", port: 8009, cluster)
    _ = try await cluster.client.patch(
      .services, namespace: "default", name: "cloud",
      patch: ["metadata": ["finalizers": ["service.kubernetes.io/load-balancer-cleanup"]]],
      type: .merge, subresource: nil)
    try await cluster.delete(.services, "cloud")
    try await eventually("the deletion of a load balancer with a cloud's finalizer") {
      try await !cluster.list(.services, "").contains { $0.meta.name == "cloud" }
    }
  }

  private func createLoadBalancer(_ name: String, port: Int, _ cluster: CauseCluster) async throws {
    try await cluster.create(
      .services, "Service", name,
      #""type":"LoadBalancer","allocateLoadBalancerNodePorts":false,"ports":[{"port":\#(port)}]"#)
  }

  private func certificate(_ cluster: CauseCluster) async throws {
    let request = try CertificateSigningRequest(
      version: .v1, subject: DistinguishedName { CommonName("alice") },
      privateKey: Certificate.PrivateKey(P256.Signing.PrivateKey()), attributes: .init())
    let pem = try request.serializeAsPEM().pemString
    try await create(
      CertificateController.requests, "CertificateSigningRequest", "alice", in: nil, cluster,
      [
        "spec": [
          "request": .string(Base64.encode(pem.utf8)), "usages": ["client auth"],
          "signerName": "kubernetes.io/kube-apiserver-client",
        ]
      ])
    _ = try await cluster.client.patch(
      CertificateController.requests, namespace: nil, name: "alice",
      patch: ["status": ["conditions": [["type": "Approved", "status": "True"]]]], type: .merge,
      subresource: "approval")
    try await cluster.expect(
      1, "update certificatesigningrequests/status", "patch certificatesigningrequests/approval")
  }

  private func roles(_ cluster: CauseCluster) async throws {
    try await create(
      ClusterRoleAggregationController.clusterRoles, "ClusterRole", "part", in: nil, cluster,
      [
        "metadata": ["labels": ["part": "union"]],
        "rules": [["apiGroups": [""], "resources": ["pods"], "verbs": ["get"]]],
      ])
    try await cluster.expect(1, "apply clusterroles union", "create clusterroles part")
  }

  private func mirroring(_ cluster: CauseCluster) async throws {
    try await create(
      .endpoints, "Endpoints", "manual", in: "default", cluster,
      ["subsets": [["addresses": [["ip": "192.0.2.9"]], "ports": [["port": 80]]]]])
    try await cluster.expect(1, "create endpointslices manual-", "create endpoints manual")
  }

  private func podClaims(_ cluster: CauseCluster) async throws {
    let claim = Self.claim.replacing("manual", with: "absent")
    try await cluster.create(
      .replicationControllers, "ReplicationController", "user",
      #""template":{"metadata":{"labels":{"app":"user"}},"spec":{$containers,"#
        + #""resourceClaims":[{"name":"gpu","resourceClaimTemplateName":"gpu"}],"#
        + #""volumes":[{"name":"v","ephemeral":{"volumeClaimTemplate":{"spec":{\#(claim)}}}}]}}"#)
    for effect in ["create persistentvolumeclaims user-", "create resourceclaims user-"] {
      try await cluster.expect(1, effect, "create pods user-", "create replicationcontrollers user")
    }
  }

  private func setAddress(_ address: JSONValue, _ cluster: CauseCluster) async throws {
    _ = try await cluster.client.patch(
      .nodes, namespace: nil, name: "node",
      patch: ["status": ["addresses": [["type": "InternalIP", "address": address]]]], type: .merge,
      subresource: "status")
  }

  private func create(
    _ resource: GroupVersionResource, _ kind: JSONValue, _ name: JSONValue, in namespace: String?,
    _ cluster: CauseCluster, _ fields: JSONValue
  ) async throws {
    var object = fields
    object["apiVersion"] = .string(resource.apiVersion)
    object["kind"] = kind
    object.set(name, at: "metadata", "name")
    _ = try await cluster.client.create(resource, namespace: namespace, object: object)
  }
}
