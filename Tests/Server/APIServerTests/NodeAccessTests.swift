import Crypto
import Foundation
import JSONDocument
import KubernetesCore
import SwiftASN1
import Testing
import X509

@testable import APIRegistry
@testable import APIServer
@testable import Admission

/// The Node authorizer and the NodeRestriction admission plugin, as the node `one` meets them.
@Suite struct NodeAccessTests {
  private static let core = "/api/v1/namespaces/default"

  private static func node(_ server: TestServer, name: String = "one") -> TestClient {
    server.admin.with("Impersonate-User", "system:node:\(name)")
      .with("Impersonate-Group", "system:nodes")
  }

  private static func json(_ text: String) throws -> JSONValue {
    try JSONValue(parsing: Array(text.utf8))
  }

  private static func object(_ version: String, _ kind: String, _ name: String, _ spec: JSONValue)
    -> JSONValue
  {
    [
      "apiVersion": .string(version), "kind": .string(kind), "metadata": ["name": .string(name)],
      "spec": spec,
    ]
  }

  private static func pod(_ name: String, _ spec: JSONValue = [:]) -> JSONValue {
    var spec = spec
    spec["nodeName"] = "one"
    spec["containers"] = [["name": "c", "image": "i"]]
    return object("v1", "Pod", name, spec)
  }

  private static func claim(_ name: String, volume: String) -> JSONValue {
    object(
      "v1", "PersistentVolumeClaim", name,
      [
        "volumeName": .string(volume), "accessModes": ["ReadWriteOnce"],
        "resources": ["requests": ["storage": "1Gi"]],
      ])
  }

  private static func volume(_ name: String, claim: String, secrets: [String: String]) -> JSONValue
  {
    var source: JSONValue = ["driver": "d.example.com", "volumeHandle": .string(name)]
    for (field, secret) in secrets {
      source[field] = ["namespace": "kube-system", "name": .string(secret)]
    }
    return object(
      "v1", "PersistentVolume", name,
      [
        "capacity": ["storage": "1Gi"], "accessModes": ["ReadWriteOnce"], "csi": source,
        "claimRef": ["namespace": "default", "name": .string(claim)],
      ])
  }

  @discardableResult
  private static func create(_ path: String, _ object: JSONValue, _ server: TestServer)
    async throws -> JSONValue
  {
    let response = try await server.admin.send(.POST, path, object)
    try #require(response.status == 201, "\(response.message)")
    return response.json
  }

  /// Gives all nodes a permission through RBAC.
  private static func grant(_ verb: String, _ resource: String, _ server: TestServer) async throws {
    let (group, name) = ("rbac.authorization.k8s.io", "grant-\(UUID().uuidString.lowercased())")
    var role = object("\(group)/v1", "ClusterRole", name, [:])
    role["spec"] = nil
    var binding = role
    role["rules"] = [
      ["verbs": [.string(verb)], "apiGroups": [""], "resources": [.string(resource)]]
    ]
    binding["kind"] = "ClusterRoleBinding"
    binding["roleRef"] = ["apiGroup": .string(group), "kind": "ClusterRole", "name": .string(name)]
    binding["subjects"] = [["apiGroup": .string(group), "kind": "Group", "name": "system:nodes"]]
    try await create("/apis/\(group)/v1/clusterroles", role, server)
    try await create("/apis/\(group)/v1/clusterrolebindings", binding, server)
  }

  @Test func volumeSecretsFollowTheClaimRefAndExcludeThoseOfControllers() async throws {
    try await TestServer.run { server in
      let secrets = [
        "nodeStageSecretRef": "stage", "nodePublishSecretRef": "publish",
        "nodeExpandSecretRef": "expand", "controllerPublishSecretRef": "attach",
        "controllerExpandSecretRef": "resize",
      ]
      let volumes = "/api/v1/persistentvolumes"
      try await Self.create(volumes, Self.volume("own", claim: "c", secrets: secrets), server)
      try await Self.create(
        volumes, Self.volume("foreign", claim: "x", secrets: ["nodeStageSecretRef": "foreign"]),
        server)
      try await Self.create(
        Self.core + "/persistentvolumeclaims", Self.claim("c", volume: "foreign"), server)
      let mounts: JSONValue = [["name": "v", "persistentVolumeClaim": ["claimName": "c"]]]
      try await Self.create(Self.core + "/pods", Self.pod("p", ["volumes": mounts]), server)
      // The Secrets do not exist, so an authorized request gets 404.
      for (name, status) in [
        ("stage", 404), ("publish", 404), ("expand", 404), ("attach", 403), ("resize", 403),
        ("foreign", 403),
      ] {
        let path = "/api/v1/namespaces/kube-system/secrets/\(name)"
        #expect(try await Self.node(server).get(path).status == status, "\(name)")
        #expect(try await Self.node(server, name: "two").get(path).status == 403)
      }
      let claim = Self.core + "/persistentvolumeclaims/c"
      #expect(try await Self.node(server).get(claim).status == 200)
      #expect(try await Self.node(server).get(claim + "/status").status == 403)
    }
  }

  @Test func theGraphHasCinderSecretsAndOnlyClaimsThatTheSpecAsksFor() throws {
    let pod = try Self.json(
      """
      {"metadata": {"name": "p", "namespace": "n"},
       "spec": {"volumes": [{"name": "v", "cinder": {"secretRef": {"name": "s"}}}],
         "resourceClaims": [{"name": "a", "resourceClaimTemplateName": "t"},
                            {"name": "b", "resourceClaimName": "named"}]},
       "status": {"resourceClaimStatuses": [{"name": "a", "resourceClaimName": "generated"},
         {"name": "b", "resourceClaimName": "other"}, {"name": "c", "resourceClaimName": "stray"}]}}
      """)
    #expect(Set(NodeGraph.targets(of: pod).map(\.name)) == ["s", "named", "generated"])
  }

  @Test(arguments: [
    ("resourceClaimStatuses", "resource claim statues"),
    ("extendedResourceClaimStatus", "extended resource claim status"),
    ("nodeAllocatableResourceClaimStatuses", "node allocatable resource claim statuses"),
  ])
  func claimsInAPodStatusAreReadOnly(field: String, subject: String) {
    let old = Self.pod("p")
    var new = old
    new.set([["resourceClaimName": "foreign"]], at: "status", field)
    func refusal(_ new: JSONValue, _ old: JSONValue) -> String? {
      NodeRestriction.refusal(node: "one", .update, pod: new, old: old, subresource: "status")
    }
    #expect(refusal(new, old) == #"node "one" cannot update \#(subject)"#)
    #expect(refusal(old, new) != nil)
    #expect(refusal(new, new) == nil)
  }

  private static func mirrorPod(_ spec: JSONValue, nodeUID: String = "u") -> JSONValue {
    var pod = pod("mirror", spec)
    pod.set("x", at: "metadata", "annotations", "kubernetes.io/config.mirror")
    let owner: JSONValue = [
      "apiVersion": "v1", "kind": "Node", "name": "one", "uid": .string(nodeUID),
      "controller": true,
    ]
    pod.set([owner], at: "metadata", "ownerReferences")
    return pod
  }

  @Test(
    arguments: [
      (#"{"serviceAccountName":"a"}"#, "serviceaccounts"),
      (#"{"resourceClaims":[{"name":"a","resourceClaimTemplateName":"t"}]}"#, "resourceclaims"),
      (#"{"volumes":[{"cinder":{"secretRef":{"name":"s"}}}]}"#, "secrets"),
      (#"{"volumes":[{"csi":{"driver":"d"}}]}"#, "csidrivers (via CSI volumes)"),
      (#"{"volumes":[{"glusterfs":{"endpoints":"e"}}]}"#, "endpoints (via glusterFS volumes)"),
      (#"{"volumes":[{"projected":{"sources":[{"podCertificate":{}}]}}]}"#, "podcertificates"),
      (
        #"{"volumes":[{"projected":{"sources":[{"clusterTrustBundle":{}}]}}]}"#,
        "clustertrustbundles"
      ),
      (#"{"volumes":[{"emptyDir":{}},{"projected":{"sources":[{"downwardAPI":{}}]}}]}"#, nil),
    ] as [(String, String?)])
  func mirrorPodsReferenceNoObject(spec: String, resource: String?) throws {
    let pod = Self.mirrorPod(try Self.json(spec))
    #expect(
      NodeRestriction.refusal(node: "one", .create, pod: pod, old: nil, subresource: "")
        == resource.map { #"node "one" can not create pods that reference \#($0)"# })
  }

  @Test func theFailureDomainLabelsWithoutBetaAreNotTheKubelets() {
    #expect(!NodeRestriction.isOwn(label: "failure-domain.kubernetes.io/zone"))
    #expect(!NodeRestriction.isOwn(label: "failure-domain.kubernetes.io/region"))
    #expect(NodeRestriction.isOwn(label: "failure-domain.beta.kubernetes.io/zone"))
  }

  @Test func writesAreRestrictedEvenWhereRBACAllowsThem() async throws {
    try await TestServer.run { server in
      let node = Self.node(server)
      let pods = Self.core + "/pods"
      let orphan = try await node.send(.POST, pods, Self.mirrorPod([:]))
      #expect(orphan.status == 404, "a mirror pod needs its Node")
      let uid = try await Self.create(
        "/api/v1/nodes", Self.object("v1", "Node", "one", [:]), server
      )
      .uid
      #expect(try await node.send(.POST, pods, Self.mirrorPod([:], nodeUID: uid)).status == 201)

      for (patch, status) in [
        (["spec": ["taints": []]], 403), (["status": ["phase": "Running"]], 200),
      ] as [(JSONValue, Int)] {
        let response = try await node.send(
          .PATCH, "/api/v1/nodes/one/status", patch, contentType: "application/merge-patch+json")
        #expect(response.status == status, "\(response.message)")
      }

      var owned = Self.pod("owned")
      owned.set(
        [["apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "r", "uid": "r"]], at: "metadata",
        "ownerReferences")
      try await Self.create(pods, owned, server)
      let eviction: JSONValue = [
        "apiVersion": "policy/v1", "kind": "Eviction", "metadata": ["name": "owned"],
      ]
      let evicted = try await node.send(.POST, pods + "/owned/eviction", eviction)
      #expect(evicted.status == 201, "\(evicted.message)")

      var lease = Self.object("coordination.k8s.io/v1", "Lease", "", [:])
      lease["metadata"] = ["generateName": "one"]
      let leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
      #expect(try await node.send(.POST, leases, lease).status == 403)

      try await Self.grant("create", "*", server)
      let binding: JSONValue = [
        "apiVersion": "v1", "kind": "Binding", "metadata": ["name": "mirror"],
        "target": ["name": "one"],
      ]
      let map: JSONValue = ["apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": "m"]]
      for (client, path, object, message) in [
        (node, "/pods/mirror/binding", binding, #"unexpected pod subresource "binding""#),
        (node, "/persistentvolumeclaims", Self.claim("c", volume: "v"), "only update PVC status"),
        (Self.node(server, name: ""), "/configmaps", map, "could not determine node from user"),
      ] {
        let response = try await client.send(.POST, Self.core + path, object)
        #expect(response.status == 403 && response.message.contains(message), "\(response.text)")
      }
    }
  }

  @Test func kubeletCertificatesAreRequestedInTheNodesOwnName() async throws {
    try await TestServer.run { server in
      for (signer, names, status) in [
        ("kubelet-serving", ["one"], 201), ("kubelet-serving", ["two"], 403),
        ("kube-apiserver-client-kubelet", ["two"], 403), ("kubelet-serving", ["two", "one"], 403),
        ("kube-apiserver-client", ["two"], 201),
      ] {
        let request = try CertificateSigningRequest(
          version: .v1,
          subject: DistinguishedName { for name in names { CommonName("system:node:\(name)") } },
          privateKey: Certificate.PrivateKey(P256.Signing.PrivateKey()), attributes: .init(),
          signatureAlgorithm: .ecdsaWithSHA256)
        let spec: JSONValue = [
          "signerName": .string("kubernetes.io/\(signer)"), "usages": ["digital signature"],
          "request": .string(Base64.encode(Array(try request.serializeAsPEM().pemString.utf8))),
        ]
        let response = try await Self.node(server).send(
          .POST, "/apis/certificates.k8s.io/v1/certificatesigningrequests?dryRun=All",
          Self.object("certificates.k8s.io/v1", "CertificateSigningRequest", "r", spec))
        #expect(response.status == status, "\(signer) for \(names): \(response.message)")
      }
    }
  }

  @Test func tokenAudiencesComeFromThePodsVolumesOrFromRBAC() async throws {
    try await TestServer.run { server in
      try await Self.create(
        Self.core + "/serviceaccounts",
        ["apiVersion": "v1", "kind": "ServiceAccount", "metadata": ["name": "a"]], server)
      let volumes = try Self.json(
        """
        [{"name": "t", "projected": {"sources": [
           {"serviceAccountToken": {"path": "t", "audience": "projected"}}]}},
         {"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]
        """)
      let pod = try await Self.create(
        Self.core + "/pods", Self.pod("p", ["serviceAccountName": "a", "volumes": volumes]), server)
      /// Returns "issued" or the error message.
      func request(_ audiences: JSONValue) async throws -> String {
        let bound: JSONValue = [
          "apiVersion": "v1", "kind": "Pod", "name": "p", "uid": .string(pod.uid),
        ]
        let response = try await Self.node(server).send(
          .POST, Self.core + "/serviceaccounts/a/token",
          Self.object(
            "authentication.k8s.io/v1", "TokenRequest", "a",
            ["audiences": audiences, "boundObjectRef": bound]))
        return response.status == 201 ? "issued" : response.message
      }
      #expect(try await request(["projected"]) == "issued")
      #expect(try await request(["csi"]).hasSuffix(#"persistentvolumeclaim "c" not found"#))
      try await Self.create(
        Self.core + "/persistentvolumeclaims", Self.claim("c", volume: "v"), server)
      try await Self.create(
        "/api/v1/persistentvolumes", Self.volume("v", claim: "c", secrets: [:]), server)
      try await Self.create(
        "/apis/storage.k8s.io/v1/csidrivers",
        Self.object(
          "storage.k8s.io/v1", "CSIDriver", "d.example.com",
          ["tokenRequests": [["audience": "csi"]]]), server)
      #expect(try await request(["csi"]) == "issued")
      #expect(try await request(["csi", "projected"]).hasSuffix("only request 0 or 1 audiences"))
      #expect(try await request([]).contains(#"audience "" not found in pod spec volume"#))
      #expect(try await request(["vault"]).contains("not found in pod spec volume"))
      try await Self.grant("request-serviceaccounts-token-audience", "vault", server)
      #expect(try await request(["vault"]) == "issued")
    }
  }
}
