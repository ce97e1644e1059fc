import ClusterChecks
import Foundation
import JSONDocument
import KubernetesCore
import Testing
import YAMLDocument

/// Tables of the findings about connections, values, statuses and routes.
struct VerdictTests {
  private static let now: Timestamp = Timestamp(milliseconds: 1_800_000_000_000)
  private static let database: [String] = [
    "kind: Service, metadata: {name: db}, spec: {clusterIP: 10.96.0.9, ports: [{port: 5432}]}"
  ]
  private static let versions: [String: String] = [
    "Deployment": "apps/v1", "NetworkPolicy": "networking.k8s.io/v1",
    "StatefulSet": "apps/v1", "DaemonSet": "apps/v1", "Ingress": "networking.k8s.io/v1",
    "EndpointSlice": "discovery.k8s.io/v1", "Role": "rbac.authorization.k8s.io/v1",
    "RoleBinding": "rbac.authorization.k8s.io/v1", "Gateway": "gateway.networking.k8s.io/v1",
    "HTTPRoute": "gateway.networking.k8s.io/v1", "Widget": "example.com/v1",
    "ReplicaSet": "apps/v1", "Job": "batch/v1", "CronJob": "batch/v1",
    "CustomResourceDefinition": "apiextensions.k8s.io/v1",
  ]

  static func web(_ container: String = "", pod: String = "") -> String {
    """
    kind: Deployment, metadata: {name: web}, status: {replicas: 1}, spec: {replicas: 1, template:
      {metadata: {labels: {app: web}}, spec: {\(pod) containers: [{\(container) name: a, image: a}]}}}
    """
  }

  static func definition(_ kind: String, _ group: String) -> String {
    "kind: CustomResourceDefinition, metadata: {name: \(kind.lowercased())s.\(group)}, "
      + "spec: {group: \(group), names: {kind: \(kind)}}"
  }

  static func state(_ texts: [String], unreadable: [String] = []) throws -> ClusterState {
    let objects = try texts.map { text in
      var object = try YAMLReader.read("{\(text)}".utf8).value
      let kind = object["kind"]?.stringValue ?? ""
      object["apiVersion"] = object["apiVersion"] ?? .string(versions[kind] ?? "v1")
      if object.meta.namespace.isEmpty,
        !["CustomResourceDefinition", "Node", "StorageClass"].contains(kind)
      {
        object.meta.namespace = "shop"
      }
      return object
    }
    return ClusterState(objects: objects, unreadable: unreadable, time: now)
  }

  private func severities(_ texts: [String], _ kinds: Finding.Kind...) throws -> [String] {
    try Checks.findings(in: Self.state(texts)).filter { kinds.contains($0.kind) }
      .map(\.severity.rawValue)
  }

  @Test(arguments: [
    ("DB_URL", "postgres://app:1234@db:5432/shop", "", false), ("DB_HOST", "db", "", false),
    ("DB_URL", "postgres://app:1234@db:5433/shop", "", true), ("URL", "http://db/a", "", true),
    ("DB_HOST", "dv", "", true), ("DB_ADDR", "dv.shop:5432", "", true),
    ("DB_HOST", "db", "dnsPolicy: Default,", true), ("DB_HOST", "db", "hostNetwork: true,", true),
    ("DB_HOST", "db", "hostNetwork: true, dnsPolicy: ClusterFirstWithHostNet,", false),
    ("DB_HOST", "db", "dnsPolicy: None, dnsConfig: {nameservers: [192.0.2.53]},", true),
    ("BROKERS", "db:5432,db:5433", "", true), ("CACHE", "db.shop.svc:5433", "", true),
    // No names of Services.
    ("DB_HOST", "localhost", "", false), ("DB_HOST", "example.com", "", false),
    ("BUCKET_URL", "s3://backups", "", false), ("IMAGE", "db:17", "", false),
    ("URL", "http://$(HOST):80", "", false), ("URL", "http://web-$(INDEX)", "", false),
    ("VIRTUAL_HOST", "shop", "", false), ("SERVICE_NAME", "checkout", "", false),
    ("DB_HOST", "old", "hostAliases: [{ip: 192.0.2.1, hostnames: [old]}],", false),
  ])
  func aNamedServiceMustBeReachable(name: String, value: String, pod: String, isBroken: Bool) throws
  {
    let client = Self.web("env: [{name: \(name), value: '\(value)'}],", pod: pod)
    #expect(
      try severities(Self.database + [client], .connectionBroken, .nameUnresolved)
        == (isBroken ? ["harm"] : []))
  }

  @Test(arguments: [("assistant", "warning"), ("web", "harm"), ("dbb", "harm")])
  func aMissingServiceIsAFaultOnlyWithEvidence(host: String, severity: String) throws {
    let client = Self.web("args: ['http://\(host)'],")
    #expect(try severities(Self.database + [client], .nameUnresolved) == [severity])
  }

  @Test(arguments: [("a", []), ("b", ["harm"])])
  func nodeLocalRoutingNeedsAnEndpointBesideTheClient(node: String, expected: [String]) throws {
    let objects = [
      "kind: Service, metadata: {name: db}, spec: {internalTrafficPolicy: Local, ports: [{port: 80}]}",
      """
      kind: EndpointSlice, metadata: {name: db, labels: {kubernetes.io/service-name: db}},
        ports: [{port: 80}], endpoints: [{nodeName: a}]
      """,
      """
      kind: Pod, metadata: {name: client}, status: {phase: Running},
        spec: {nodeName: \(node), containers: [{name: a, args: ['http://db']}]}
      """,
    ]
    #expect(try severities(objects, .connectionBroken) == expected)
  }

  @Test(arguments: [
    ("{to: [{ipBlock: {cidr: 192.0.2.0/24}}], ports: [{port: 6443}]}", true, []),
    ("{to: [{ipBlock: {cidr: 10.96.0.1/32}}], ports: [{port: 443}]}", true, ["harm"]),
    ("{to: [{namespaceSelector: {}}]}", true, ["harm"]), ("{to: [{podSelector: {}}]}", false, []),
  ])
  func anAccountWithARoleMustReachTheAPI(rule: String, isBound: Bool, expected: [String]) throws {
    let objects = [
      Self.web(),
      """
      kind: NetworkPolicy, metadata: {name: a},
        spec: {podSelector: {}, policyTypes: [Egress], egress: [\(rule)]}
      """,
      """
      kind: EndpointSlice, ports: [{port: 6443}], endpoints: [{addresses: [192.0.2.1]}],
        metadata: {name: a, namespace: default, labels: {kubernetes.io/service-name: kubernetes}}
      """,
      "kind: Role, metadata: {name: a}, rules: [{apiGroups: [''], resources: [pods], verbs: [get]}]",
      """
      kind: RoleBinding, metadata: {name: a}, roleRef: {kind: Role, name: a},
        subjects: [{kind: ServiceAccount, namespace: shop, name: \(isBound ? "default" : "other")}]
      """,
    ]
    #expect(try severities(objects, .connectionDenied) == expected)
  }

  @Test(arguments: [
    ("name: web, allowedRoutes: {namespaces: {from: All}}", true),
    ("name: web, hostname: '*.example.com', allowedRoutes: {namespaces: {from: All}}", true),
    ("name: web, hostname: b.example.com, allowedRoutes: {namespaces: {from: All}}", false),
    ("name: web, protocol: TCP, allowedRoutes: {namespaces: {from: All}}", false),
    ("name: http, allowedRoutes: {namespaces: {from: All}}", false), ("name: web", false),
  ])
  func aRouteMustAttachToAListener(listener: String, attaches: Bool) throws {
    let objects =
      ["Gateway", "HTTPRoute"].map { Self.definition($0, "gateway.networking.k8s.io") } + [
        "kind: Gateway, metadata: {name: edge, namespace: edge}, spec: {listeners: [{\(listener)}]}",
        """
        kind: HTTPRoute, metadata: {name: web}, spec: {hostnames: [a.example.com],
          parentRefs: [{name: edge, namespace: edge, sectionName: web}]}
        """,
      ]
    #expect(try severities(objects, .routeBroken) == (attaches ? [] : ["harm"]))
  }

  @Test(arguments: [
    ("resources: {limits: {memory: 512m}},", ["harm"]), ("resources: {limits: {memory: 64M}},", []),
    ("resources: {requests: {memory: '512'}},", ["warning"]),
    ("env: [{name: A, value: a}, {name: A, value: b}],", ["warning"]),
    ("env: [{name: A, value: a}, {name: A, value: a}],", []),
    ("env: [{name: A, valueFrom: {secretKeyRef: {name: s, key: echoed}}}],", ["warning"]),
    ("env: [{name: A, valueFrom: {secretKeyRef: {name: s, key: lines}}}],", []),
  ])
  func aValueThatNobodyMeansIsReported(container: String, expected: [String]) throws {
    let secret =
      "kind: Secret, metadata: {name: s}, data: {echoed: YQo=, lines: YQpiCg==, none: ''}"
    #expect(try severities([secret, Self.web(container)], .valueUnintended) == expected)
  }

  @Test(arguments: [
    ("Ready", "True", "Done", 600, []), ("Ready", "False", "Paused", 600, []),
    ("Ready", "False", "Issuing", 10, ["warning"]), ("Ready", "False", "Issuing", 600, ["harm"]),
    ("Synced", "False", "SecretSyncedError", 10, ["harm"]), ("Stalled", "True", "", 10, ["harm"]),
    ("Reconciling", "False", "", 600, []), ("Succeeded", "False", "NoTask", 600, ["warning"]),
    ("NotReady", "True", "TimeoutException", 10, ["harm"]), ("NotReady", "False", "", 600, []),
    ("FailedScale", "True", "ReplicasAvailable", 600, ["warning"]),
    ("Degraded", "True", "NoReplicasAvailable", 600, ["harm"]),
    ("Archiving", "False", "ArchivingFailing", 10, ["harm"]),
    ("Conflicted", "False", "NoConflicts", 600, []), ("Degraded", "False", "NoErrors", 600, []),
  ])
  func theConditionsOfAnyKindAreRead(
    type: String, status: String, reason: String, age: Int64, expected: [String]
  ) throws {
    let since = Timestamp(milliseconds: Self.now.milliseconds - age * 1_000).rfc3339()
    let widget = """
      kind: Widget, metadata: {name: a}, status: {conditions:
        [{type: \(type), status: '\(status)', reason: '\(reason)', lastTransitionTime: '\(since)'}]}
      """
    #expect(
      try severities([Self.definition("Widget", "example.com"), widget], .statusFailed) == expected)
  }

  @Test(arguments: [("ReconcilePaused", []), ("NotPaused", ["harm"])])
  func aPausedObjectNeedNotBeReady(reason: String, expected: [String]) throws {
    let widget = """
      kind: Widget, metadata: {name: a}, status: {conditions: [{type: Synced, status: 'False', reason: \(reason)},
        {type: Ready, status: 'False', lastTransitionTime: '2020-01-01T00:00:00Z'}]}
      """
    #expect(
      try severities([Self.definition("Widget", "example.com"), widget], .statusFailed) == expected)
  }

  @Test(
    arguments: [
      ("state: ConfigError", "harm"), ("health: red", "harm"), ("phase: Failed", "warning"),
      ("state: Error, finishedAt: x", "warning"), ("disk: {health: HEALTH_ERR}", "warning"),
      ("error: {message: full}", "warning"), ("lastError: full, state: Failover, error: ''", nil),
      ("conditions: [{type: InvalidSpec, status: 'True'}]", "harm"),
      ("conditions: [{type: CopyCompleted, status: 'False', reason: Failed}]", "harm"),
      ("conditions: [{type: FailureDomainsReady, status: 'True'}]", nil),
      ("conditions: [{type: PlanPending, status: 'True', reason: RequiresApproval}]", nil),
      ("state: Stopped, conditions: [{type: Ready, status: 'False'}]", nil),
      (
        "conditions: [{type: Accepted, status: Unknown, lastTransitionTime: '1970-01-01T00:00:00Z'}]",
        "warning"
      ),
      (
        "parents: [{conditions: [{type: ResolvedRefs, status: 'False', reason: RefNotPermitted}]}]",
        "harm"
      ),
      ("health: {status: Degraded}", "harm"),
      ("listeners: [{conditions: [{type: Conflicted, status: 'True'}]}]", "harm"),
    ] as [(String, String?)])
  func theStatusOfAnyKindIsRead(status: String, expected: String?) throws {
    let widget = "kind: Widget, metadata: {name: a}, status: {\(status)}"
    #expect(
      try severities([Self.definition("Widget", "example.com"), widget], .statusFailed).first
        == expected)
  }

  @Test(
    arguments: [
      ("TCPRoute", "parentRefs: [{name: edge}]", "takes no TCPRoute"),
      ("TLSRoute", "parentRefs: [{name: edge}]", nil),
      ("UDPRoute", "rules: [{backendRefs: [{name: gone}]}]", "does not exist"),
      ("HTTPRoute", "parentRefs: [{kind: ListenerSet, name: edge}]", "does not exist"),
      ("HTTPRoute", "rules: [{backendRefs: [{name: a, namespace: far}]}]", "no ReferenceGrant"),
      ("ListenerSet", "parentRef: {name: edge}", "admits no ListenerSet"),
      (
        "BackendTLSPolicy", "validation: {caCertificateRefs: [{kind: ConfigMap, name: a}]}",
        "CA bundle"
      ),
    ] as [(String, String, String?)])
  func eachKindOfTheGatewayAPIIsChecked(kind: String, spec: String, fault: String?) throws {
    let group = "gateway.networking.k8s.io"
    let objects = [
      "kind: \(kind), metadata: {name: a}, spec: {\(spec)}",
      """
      kind: Gateway, metadata: {name: edge}, spec: {listeners:
        [{name: a, protocol: TLS, tls: {mode: Passthrough, certificateRefs: [{name: unused}]}}]}
      """,
      """
      kind: ReferenceGrant, metadata: {name: a, namespace: far},
        spec: {to: [{kind: Service}], from: [{group: other.io, kind: HTTPRoute, namespace: shop}]}
      """,
    ].map { "apiVersion: \(group)/v1, \($0)" }
    let definitions = [kind, "Gateway", "ReferenceGrant"].map {
      Self.definition($0, group).replacing("policys", with: "policies")
    }
    let found = try Checks.findings(in: Self.state(objects + definitions))
    #expect(found.map { $0.message.contains(fault ?? "") } == (fault == nil ? [] : [true]))
  }

  @Test(arguments: [
    ("db", "password", []), ("typo", "password", [Finding.Severity.unknown]),
    ("db", "typo", [.unknown]),
  ])
  func aNewReferenceToWhatWasNotListedIsUnknown(
    name: String, key: String, expected: [Finding.Severity]
  ) throws {
    func state(_ name: String, _ key: String, _ others: [String] = []) throws -> ClusterState {
      let variable = "env: [{name: A, valueFrom: {secretKeyRef: {name: \(name), key: \(key)}}}],"
      return try Self.state([Self.web(variable)] + others, unreadable: ["secrets", "nodes"])
    }
    // One Secret of the change does not show that the others are missing.
    let after = try state(name, key, ["kind: Secret, metadata: {name: other}"])
    let found = Checks.findings(from: try state("db", "password"), to: after)
    #expect(Set(found.map(\.severity)) == Set(expected))
  }
}
