import JSONDocument
import KubernetesCore
import KubernetesSchema
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct ObjectWarningsTests {
  static let pods: [(String, [String])] = [
    (#"{"containers":[{"name":"c"}]}"#, []),
    (
      #"{"volumes":[{"name":"v","storageos":{"volumeName":"x"}}]}"#,
      ["spec.volumes[0].storageOS: deprecated in v1.22, non-functional in v1.25+"]
    ),
    (
      #"{"nodeSelector":{"beta.kubernetes.io/os":"linux","a":"b"}}"#,
      [
        #"spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "kubernetes.io/os" instead"#
      ]
    ),
    (
      #"{"affinity":{"nodeAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[{"preference":{"matchExpressions":[{"key":"beta.kubernetes.io/arch"}]}}]},"podAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{"topologyKey":"z"}]}}}"#,
      [
        "spec.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].preference."
          + "matchExpressions[0].key: beta.kubernetes.io/arch is deprecated since v1.14; use "
          + #""kubernetes.io/arch" instead"#,
        "spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].labelSelector: "
          + "a null labelSelector results in matching no pod",
      ]
    ),
    (
      #"{"topologySpreadConstraints":[{"topologyKey":"failure-domain.beta.kubernetes.io/zone","labelSelector":{}},{"topologyKey":"z"}]}"#,
      [
        "spec.topologySpreadConstraints[0].topologyKey: failure-domain.beta.kubernetes.io/zone is "
          + #"deprecated since v1.17; use "topology.kubernetes.io/zone" instead"#,
        "spec.topologySpreadConstraints[1].labelSelector: a null labelSelector results in matching "
          + "no pod",
      ]
    ),
    (
      #"{"containers":[{"name":"c","env":[{"name":"A","value":"1"},{"name":"A","value":"2"},{"name":"A","value":"x$(A)"},{"name":"B"}]}]}"#,
      [
        #"spec.containers[0].env[1]: hides previous definition of "A", which may be dropped when using apply"#
      ]
    ),
    (
      #"{"containers":[{"name":"c","ports":[{"containerPort":80},{"containerPort":80}]},{"name":"d","ports":[{"containerPort":80,"hostPort":81},{"containerPort":80,"protocol":"UDP"}]}]}"#,
      [
        "spec.containers[0].ports[1]: duplicate port definition with spec.containers[0].ports[0]",
        "spec.containers[1].ports[0]: overlapping port definition with spec.containers[0].ports[0]",
        "spec.containers[1].ports[0]: overlapping port definition with spec.containers[0].ports[1]",
      ]
    ),
    (
      #"{"containers":[{"name":"c","ports":[{"name":"web","containerPort":80}]},{"name":"d","ports":[{"name":"web","containerPort":81}]}],"dnsConfig":{"nameservers":["010.0.0.1"]},"hostAliases":[{"ip":"2001:DB8::1"}]}"#,
      [
        #"spec.containers[1].ports[0]: duplicate port name "web" with spec.containers[0].ports[0], "#
          + "services and probes that select ports by name will use spec.containers[0].ports[0]",
        #"spec.dnsConfig.nameservers[0]: non-standard IP address "010.0.0.1" is invalid: use "#
          + #""10.0.0.1""#,
        #"spec.hostAliases[0].ip: IPv6 address "2001:DB8::1" should be in RFC 5952 canonical "#
          + #"format ("2001:db8::1")"#,
      ]
    ),
    (
      #"{"containers":[{"name":"c","resources":{"requests":{"memory":"100m","cpu":"100m"},"limits":{"memory":"1Gi"}}}]}"#,
      [
        #"spec.containers[0].resources.requests[memory]: fractional byte value "100m" is invalid, must be an integer"#
      ]
    ),
    (
      #"{"imagePullSecrets":[{"name":"a"},{"name":"a"},{}],"hostAliases":[{"ip":"1.1.1.1"},{"ip":"1.1.1.1"}]}"#,
      [
        #"spec.hostAliases[1].ip: duplicate ip "1.1.1.1""#,
        #"spec.imagePullSecrets[1].name: duplicate name "a""#,
        #"spec.imagePullSecrets[2].name: invalid empty name """#,
      ]
    ),
    (
      #"{"volumes":[{"name":"v","configMap":{"name":"c","items":[{"path":"a/c"},{"path":"b"},{"path":"a/"}]}},{"name":"w","projected":{"sources":[{"secret":{"name":"s","items":[{"path":"a"}]}},{"downwardAPI":{"items":[{"path":"ab"}]}},{"serviceAccountToken":{"path":"a/b"}}]}}]}"#,
      [
        #"volume "v" (ConfigMap "c"): overlapping paths: "a" with "a/c""#,
        #"volume "w" (Projected): overlapping paths: "a/b" (ServiceAccountToken) with "a" (Secret "s")"#,
      ]
    ),
    (
      #"{"affinity":{"nodeAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[{"preference":{"matchExpressions":[{"key":"k","operator":"In","values":["v","xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"]}]}}]}}}"#,
      [
        "spec.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].preference."
          + "matchExpressions[0].values[1]: xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
          + "xxxxxxxxx is invalid, must be no more than 63 bytes"
      ]
    ),
    (
      #"{"containers":[{"name":"c","ports":[{"name":"web","containerPort":80,"protocol":"TCP","hostIP":"1.2.3.4"}]}]}"#,
      [
        "spec.containers[0].ports[0]: hostIP set without hostPort: {Name:web HostPort:0 "
          + "ContainerPort:80 Protocol:TCP HostIP:1.2.3.4}"
      ]
    ),
    (
      #"{"terminationGracePeriodSeconds":-1}"#,
      [
        "spec.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be "
          + "treated as 1"
      ]
    ),
  ]

  @Test(arguments: pods)
  func ofPods(spec: String, warnings: [String]) throws {
    let pod: JSONValue = ["metadata": ["name": "a"], "spec": try JSONValue(parsing: spec)]
    #expect(try info("", "pods").strategy.warnings(for: pod, old: nil) == warnings)
  }

  @Test func claimsAskForWholeBytes() throws {
    let spec: JSONValue = [
      "resources": ["requests": ["storage": "1500m"], "limits": ["storage": "100m"]]
    ]
    func warnings(_ field: String) -> [String] {
      [("requests", "1500m"), ("limits", "100m")].map { kind, amount in
        "\(field).resources.\(kind)[storage]: fractional byte value \"\(amount)\" is invalid, must "
          + "be an integer"
      }
    }
    #expect(
      try info("", "persistentvolumeclaims").strategy.warnings(for: ["spec": spec], old: nil) == warnings("spec"))
    let set: JSONValue = ["spec": ["volumeClaimTemplates": [["spec": spec]]]]
    #expect(
      try info("apps", "statefulsets").strategy.warnings(for: set, old: nil)
        == warnings("spec.volumeClaimTemplates[0]"))
  }

  @Test func manyPortsAreWarnedOfOnlySoOften() throws {
    let ports = JSONValue.array(Array(repeating: ["containerPort": 80], count: 1000))
    let pod: JSONValue = ["spec": ["containers": [["name": "c", "ports": ports]]]]
    let warnings = try info("", "pods").strategy.warnings(for: pod, old: nil)
    #expect(warnings.count == WarningCollector.maximumCount)
  }

  /// Lengths of warnings, and of those that are shown.
  @Test(arguments: [
    ([2000, 2000], [2000, 2000]), ([5000, 10], [256, 10]),
    (Array(repeating: 300, count: 20), Array(repeating: 256, count: 16)),
  ])
  func tooManyWarningsAreCut(lengths: [Int], shown: [Int]) {
    let warnings = WarningCollector()
    for (index, length) in lengths.enumerated() {
      warnings.add(String(String(repeating: "é", count: length - 4) + "\(1000 + index)"))
    }
    warnings.add("two\nlines")
    #expect(warnings.shown.map(\.count) == shown)
  }

  static let others: [(String, String, String, [String])] = [
    (
      "apps", "deployments",
      #"{"metadata":{"name":"a.b"},"spec":{"template":{"metadata":{"annotations":{"scheduler.alpha.kubernetes.io/critical-pod":""}}}}}"#,
      [
        "metadata.name: this is used in Pod names and hostnames, which can result in surprising "
          + "behavior; a DNS label is recommended: [must not contain dots]",
        "spec.template.metadata.annotations[scheduler.alpha.kubernetes.io/critical-pod]: "
          + #"non-functional in v1.16+; use the "priorityClassName" field instead"#,
      ]
    ),
    (
      "apps", "daemonsets",
      #"{"spec":{"template":{"metadata":{"annotations":{"container.apparmor.security.beta.kubernetes.io/a":"unconfined","container.apparmor.security.beta.kubernetes.io/b":"unconfined"}},"spec":{"containers":[{"name":"a"},{"name":"b","securityContext":{"appArmorProfile":{"type":"Unconfined"}}}]}}}}"#,
      [
        "spec.template.metadata.annotations[container.apparmor.security.beta.kubernetes.io/a]: "
          + #"deprecated since v1.30; use the "appArmorProfile" field instead"#
      ]
    ),
    (
      "batch", "jobs",
      #"{"spec":{"completionMode":"Indexed","completions":100001,"parallelism":10001}}"#,
      [
        "spec: In Indexed Jobs with a number of completions higher than 10^5 and a parallelism "
          + "higher than 10^4, Kubernetes might not be able to track completedIndexes when a big "
          + "number of indexes fail"
      ]
    ),
    (
      "", "pods", #"{"metadata":{"name":"a.b"},"spec":{}}"#,
      [
        "metadata.name: this is used in the Pod's hostname, which can result in surprising "
          + "behavior; a DNS label is recommended: [must not contain dots]"
      ]
    ),
    (
      "", "services",
      #"{"spec":{"clusterIP":"None","type":"ClusterIP","sessionAffinity":"ClientIP"}}"#,
      ["spec.SessionAffinity is ignored for headless services"]
    ),
    (
      "", "services", #"{"spec":{"type":"LoadBalancer","loadBalancerIP":"010.0.0.1"}}"#,
      [#"spec.loadBalancerIP: non-standard IP address "010.0.0.1" is invalid: use "10.0.0.1""#]
    ),
    (
      "", "services", #"{"spec":{"type":"ClusterIP","externalIPs":["010.0.0.1"]}}"#,
      [
        #"spec.externalIPs[0]: non-standard IP address "010.0.0.1" is invalid: use "10.0.0.1""#,
        "spec.externalIPs is deprecated and may no longer be implemented in some clusters",
      ]
    ),
    (
      "", "services", #"{"spec":{"type":"ClusterIP","externalName":"x"}}"#,
      [#"spec.externalName is ignored when spec.type is not "ExternalName""#]
    ),
    (
      "", "services",
      #"{"spec":{"type":"LoadBalancer","loadBalancerSourceRanges":["10.0.0.1/8","2001:DB8::/32"]}}"#,
      [
        "spec.loadBalancerSourceRanges[0]: CIDR value \"10.0.0.1/8\" is ambiguous in this context "
          + "(should be \"10.0.0.0/8\" or \"10.0.0.1/32\"?)",
        "spec.loadBalancerSourceRanges[1]: IPv6 CIDR value \"2001:DB8::/32\" should be in RFC 5952 "
          + "canonical format (\"2001:db8::/32\")",
      ]
    ),
    (
      "discovery.k8s.io", "endpointslices", #"{"addressType":"FQDN"}"#,
      ["spec.addressType: FQDN endpoints are deprecated"]
    ),
    (
      "networking.k8s.io", "ingresses",
      #"{"metadata":{"annotations":{"kubernetes.io/ingress.class":"x"}}}"#,
      [
        #"annotation "kubernetes.io/ingress.class" is deprecated, please use 'spec.ingressClassName' instead"#
      ]
    ),
    (
      "networking.k8s.io", "ingresses",
      #"{"metadata":{"annotations":{"kubernetes.io/ingress.class":"x"}},"spec":{"ingressClassName":"x"}}"#,
      []
    ),
    ("", "persistentvolumes", #"{"spec":{"quobyte":{},"flocker":{}}}"#, []),
    (
      "", "persistentvolumes",
      #"{"spec":{"persistentVolumeReclaimPolicy":"Recycle","rbd":{},"nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"failure-domain.beta.kubernetes.io/zone"}]}]}}}}"#,
      [
        "spec.persistentVolumeReclaimPolicy: The Recycle reclaim policy is deprecated. Instead, the "
          + "recommended approach is to use dynamic provisioning.",
        "spec.rbd: deprecated in v1.28, non-functional in v1.31+",
        "spec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0].key: "
          + "failure-domain.beta.kubernetes.io/zone is deprecated since v1.17; use "
          + #""topology.kubernetes.io/zone" instead"#,
      ]
    ),
    (
      "storage.k8s.io", "storageclasses",
      #"{"allowedTopologies":[{"matchLabelExpressions":[{"key":"failure-domain.beta.kubernetes.io/zone"}]}]}"#,
      [
        "allowedTopologies[0].matchLabelExpressions[0].key: deprecated since v1.17; use "
          + #""topology.kubernetes.io/zone" instead"#
      ]
    ),
    (
      "node.k8s.io", "runtimeclasses",
      #"{"scheduling":{"nodeSelector":{"beta.kubernetes.io/arch":"amd64"}}}"#,
      [#"scheduling.nodeSelector: deprecated since v1.14; use "kubernetes.io/arch" instead"#]
    ),
    (
      "", "serviceaccounts",
      #"{"metadata":{"annotations":{"kubernetes.io/enforce-mountable-secrets":"true"}}}"#,
      [
        "metadata.annotations[kubernetes.io/enforce-mountable-secrets]: deprecated in v1.32+; "
          + "prefer separate namespaces to isolate access to mounted secrets"
      ]
    ),
    (
      "", "nodes", #"{"spec":{"externalID":"x","podCIDRs":["010.0.0.0/24"]}}"#,
      [
        "spec.externalID: this field is deprecated, and is unused by Kubernetes",
        #"spec.podCIDRs[0]: non-standard CIDR value "010.0.0.0/24" is invalid: use "10.0.0.0/24""#,
      ]
    ),
    (
      "networking.k8s.io", "networkpolicies",
      #"{"spec":{"egress":[{"to":[{"ipBlock":{"cidr":"10.0.0.1/8"}}]}]}}"#,
      [
        #"spec.egress[0].to[0].ipBlock.cidr: CIDR value "10.0.0.1/8" is ambiguous in this context "#
          + #"(should be "10.0.0.0/8" or "10.0.0.1/32"?)"#
      ]
    ),
    (
      "", "persistentvolumeclaims",
      #"{"metadata":{"annotations":{"volume.beta.kubernetes.io/storage-class":"x"}}}"#,
      [
        "metadata.annotations[volume.beta.kubernetes.io/storage-class]: deprecated since v1.8; use "
          + #""storageClassName" attribute instead"#
      ]
    ),
    ("", "configmaps", #"{"metadata":{"name":"a.b"}}"#, []),
  ]

  @Test(
    arguments: [
      ("", "pods", ["podIPs": [["ip": "2001:DB8::1"]]], "podIPs[0].ip"),
      ("", "pods", ["hostIPs": [["ip": "1.2.3.4"], ["ip": "2001:DB8::1"]]], "hostIPs[1].ip"),
      (
        "", "services", ["loadBalancer": ["ingress": [["ip": "2001:DB8::1"]]]],
        "loadBalancer.ingress[0]"
      ),
    ] as [(String, String, JSONValue, String)])
  func ofStatuses(group: String, resource: String, status: JSONValue, field: String) throws {
    let warning =
      "status.\(field): IPv6 address \"2001:DB8::1\" should be in RFC 5952 canonical format "
      + "(\"2001:db8::1\")"
    #expect(try info(group, resource).strategy.statusWarnings(for: ["status": status]) == [warning])
  }

  /// What some kinds are warned of once only.
  @Test(
    arguments: [
      (
        "networking.k8s.io", "ingresses",
        ["metadata": ["annotations": ["kubernetes.io/ingress.class": "x"]]], 0
      ),
      ("discovery.k8s.io", "endpointslices", ["addressType": "FQDN"], 0),
      (
        "", "serviceaccounts",
        ["metadata": ["annotations": ["kubernetes.io/enforce-mountable-secrets": "true"]]], 1
      ),
    ] as [(String, String, JSONValue, Int)])
  func ofWrites(group: String, resource: String, object: JSONValue, whenItComes: Int) throws {
    let resource = try info(group, resource)
    #expect(resource.strategy.warnings(for: object, old: nil).count == 1)
    #expect(resource.strategy.warnings(for: object, old: [:]).count == whenItComes)
    #expect(resource.strategy.warnings(for: object, old: object) == [])
  }

  @Test(arguments: others)
  func ofOtherKinds(group: String, resource: String, object: String, warnings: [String]) throws {
    #expect(
      try info(group, resource).strategy.warnings(for: try JSONValue(parsing: object), old: nil) == warnings)
  }

  @Test func ofScales() async throws {
    try await TestServer.run { server in
      let path = "/apis/apps/v1/namespaces/default/statefulsets"
      let made = try await server.admin.send(
        .POST, path,
        [
          "metadata": ["name": "a"],
          "spec": [
            "revisionHistoryLimit": -1, "selector": ["matchLabels": ["a": "b"]],
            "template": [
              "metadata": ["labels": ["a": "b"]],
              "spec": ["containers": [["name": "c", "image": "example.com/c:1"]]],
            ],
          ],
        ])
      #expect(made.status == 201, "\(made.text)")
      let scaled = try await server.admin.send(
        .PATCH, path + "/a/scale", ["spec": ["replicas": 3]],
        contentType: "application/merge-patch+json")
      #expect(scaled.headers["Warning"] == made.headers["Warning"])
      #expect(scaled.headers["Warning"].count == 1)
    }
  }

  /// Whoever changes a workload hears of its pods where something else is wanted than before.
  @Test(arguments: [
    ("", "pods", [0, 0, 0]), ("apps", "deployments", [0, 1, 1]), ("apps", "daemonsets", [0, 0, 1]),
    // The template that is replaced had nothing to warn of.
    ("", "replicationcontrollers", [0, 1, 0]),
  ])
  func ofChanges(group: String, resource: String, counts: [Int]) throws {
    let info = try info(group, resource)
    func object(_ replicas: Int64, _ generation: Int64, hasSecret: Bool = true) -> JSONValue {
      let pod: JSONValue = hasSecret ? ["imagePullSecrets": [[:]]] : [:]
      return [
        "metadata": ["name": "a.b", "generation": .int(generation)],
        "spec": ["replicas": .int(replicas), "template": ["spec": pod]],
      ]
    }
    let old = object(1, 1)
    let changes = [(old, old), (object(2, 2), old), (object(1, 2), object(1, 1, hasSecret: false))]
    #expect(
      changes.map { info.strategy.warnings(for: $0, old: $1).count } == counts)
  }

  private func info(_ group: String, _ resource: String) throws -> ResourceInfo {
    try #require(Catalogue.shared.resource(group: group, version: "v1", resource: resource))
  }
}
