import JSONDocument
import KubernetesCore

extension GrowthScenario {
  /// RBAC, credentials and flow control.
  static let access: [GrowthScenario] = rbac + credentials + flowControl

  /// Returns the fields of a binding to one user.
  static func binding(of role: String, kind: String = "ClusterRole", to user: String) -> String {
    """
    "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "\(kind)", "name": "\(role)"},
    "subjects": [{"kind": "User", "name": "\(user)"}]
    """
  }

  // MARK: RBAC

  private static let roles: GrowthKind = GrowthKind("rbac.authorization.k8s.io/v1", "Role", "roles")
  private static let roleBindings: GrowthKind = GrowthKind(
    "rbac.authorization.k8s.io/v1", "RoleBinding", "rolebindings")
  private static let readPods: String =
    #""rules": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]"#
  private static let reader: [GrowthStep] = [GrowthKind.clusterRoles.create("reader", readPods)]

  private static let rbac: [GrowthScenario] = [
    GrowthScenario(
      "rolebindings", usualCount: 300, setup: reader,
      item: { [roleBindings.create($0, binding(of: "reader", to: $0))] }, use: accessChecks),
    GrowthScenario(
      "rolebindings-in-many-namespaces", usualCount: 100, setup: reader,
      item: { [roleBindings.create($0, binding(of: "reader", to: $0))] },
      filler: {
        [
          GrowthKind.namespaces.create($0),
          roleBindings.inNamespace($0).create($0, binding(of: "reader", to: GrowthDriver.user)),
        ]
      }, use: accessChecks),
    GrowthScenario(
      "rolebindings-of-one-subject", usualCount: 300, setup: reader,
      item: { [roleBindings.create($0, binding(of: "reader", to: GrowthDriver.user))] },
      use: { _ in accessChecks(GrowthDriver.user) }),
    GrowthScenario(
      "clusterrolebindings", usualCount: 300, setup: reader,
      item: { [GrowthKind.clusterRoleBindings.create($0, binding(of: "reader", to: $0))] },
      use: accessChecks),
    GrowthScenario(
      "roles", usualCount: 300, item: { [roles.create($0, readPods)] },
      use: { [roleBindings.create($0, binding(of: $0, kind: "Role", to: $0))] + accessChecks($0) }),
    GrowthScenario(
      "clusterroles", usualCount: 300, item: { [GrowthKind.clusterRoles.create($0, readPods)] },
      use: { [roleBindings.create($0, binding(of: $0, to: $0))] + accessChecks($0) }),
    GrowthScenario(
      "aggregated-clusterroles", usualCount: 300,
      item: { name in
        [
          GrowthKind.clusterRoles.create(
            name, #""rules": [{"apiGroups": ["\#(name)"], "resources": ["a"], "verbs": ["get"]}]"#,
            metadata: #""labels": {"rbac.authorization.k8s.io/aggregate-to-view": "true"}"#),
          GrowthKind.clusterRoles.expect("admin") { $0.text.contains(name) },
        ]
      }, filler: { [GrowthKind.clusterRoles.create($0, readPods)] }),
  ]

  /// An allowed and a denied access review for a user, and a rules review for the driver.
  @Sendable private static func accessChecks(_ user: String) -> [GrowthStep] {
    let reviews = "/apis/authorization.k8s.io/v1/"
    func review(_ verb: String, isAllowed: Bool) -> GrowthStep {
      .review(
        path: reviews + "subjectaccessreviews",
        body: """
          {"spec": {"user": "\(user)",
            "resourceAttributes": {"namespace": "default", "verb": "\(verb)", "resource": "pods"}}}
          """, condition: { $0.at("status", "allowed")?.boolValue == isAllowed })
    }
    return [
      review("get", isAllowed: true), review("impersonate", isAllowed: false),
      .review(
        path: reviews + "selfsubjectrulesreviews", body: #"{"spec": {"namespace": "default"}}"#,
        condition: { $0.at("status", "resourceRules")?.arrayValue?.isEmpty == false }),
    ]
  }

  // MARK: Credentials

  /// For `CN=growth`. Its private key was discarded.
  private static let certificateRequest: String = """
    -----BEGIN CERTIFICATE REQUEST-----
    MIHMMHMCAQAwETEPMA0GA1UEAwwGZ3Jvd3RoMFkwEwYHKoZIzj0CAQYIKoZIzj0D
    AQcDQgAEMoVed9clxbhTR6gTcr6iDyY3GxBS3MEJq6hmPwgGpb/W4qsKSqzmg436
    AQHglcjG4VhR+rzWsIPNVZyIKJFxDaAAMAoGCCqGSM49BAMCA0kAMEYCIQD+dQ1J
    1aldocg0Pn0ztUnTfFcP3588sQeeNXT7RxVuoAIhAKqaiOIvwiYQGjDH7dy9CiZQ
    1oP4DYw+ItgxcL7CzXFY
    -----END CERTIFICATE REQUEST-----

    """

  private static let credentials: [GrowthScenario] = [
    GrowthScenario(
      "serviceaccounts", usualCount: 300, item: { [GrowthKind.serviceAccounts.create($0)] }),
    GrowthScenario(
      "serviceaccount-tokens", usualCount: 100,
      item: {
        [
          GrowthKind.secrets.create(
            $0, #""type": "kubernetes.io/service-account-token""#,
            metadata: #""annotations": {"kubernetes.io/service-account.name": "default"}"#),
          GrowthKind.secrets.expect($0) { $0.at("data", "token") != nil },
        ]
      }, use: { [GrowthKind.serviceAccounts.create($0)] }),
    GrowthScenario(
      "bootstrap-tokens", usualCount: 10,
      item: { name in
        let id = String(100_000 + number(of: name))
        let fields = """
          "type": "bootstrap.kubernetes.io/token",
          "stringData": {"token-id": "\(id)", "token-secret": "0123456789abcdef",
            "usage-bootstrap-signing": "true", "expiration": "2100-01-01T00:00:00Z"}
          """
        return [
          GrowthKind.secrets.inNamespace("kube-system").create("bootstrap-token-\(id)", fields)
        ]
      }),
    GrowthScenario(
      "csrs", usualCount: 100,
      item: { name in
        let requests = GrowthKind(
          "certificates.k8s.io/v1", "CertificateSigningRequest", "certificatesigningrequests",
          namespace: nil)
        let spec = """
          "spec": {"signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"],
            "request": "\(Base64.encode(Array(certificateRequest.utf8)))"}
          """
        return [
          requests.create(name, spec),
          .patch(
            path: "\(requests.collection)/\(name)/approval",
            body: #"{"status": {"conditions": [{"type": "Approved", "status": "True"}]}}"#),
          requests.expect(name, status: "certificate"),
        ]
      }),
  ]

  // MARK: Flow control

  private static let flowControl: [GrowthScenario] = [
    GrowthScenario(
      "flowschemas", usualCount: 20,
      item: { name in
        let spec = """
          "spec": {"priorityLevelConfiguration": {"name": "workload-low"},
            "rules": [{"subjects": [{"kind": "User", "user": {"name": "\(name)"}}],
              "resourceRules": [
                {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"]}]}]}
          """
        return [
          GrowthKind("flowcontrol.apiserver.k8s.io/v1", "FlowSchema", "flowschemas", namespace: nil)
            .create(name, spec)
        ]
      }),
    GrowthScenario(
      "prioritylevels", usualCount: 10,
      item: { name in
        let levels = GrowthKind(
          "flowcontrol.apiserver.k8s.io/v1", "PriorityLevelConfiguration",
          "prioritylevelconfigurations", namespace: nil)
        let spec = """
          "spec": {"type": "Limited",
            "limited": {"nominalConcurrencyShares": 1, "limitResponse": {"type": "Reject"}}}
          """
        return [levels.create(name, spec)]
      }),
  ]
}
