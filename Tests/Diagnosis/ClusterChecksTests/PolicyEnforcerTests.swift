import ClusterChecks
import Testing

/// The verdict on a NetworkPolicy depends on the software that enforces it.
struct PolicyEnforcerTests {
  private static let addOn: String = "network, network-policy"
  private static let usualRule: String =
    "{to: [{namespaceSelector: {}, podSelector: {matchLabels: {k8s-app: kube-dns}}}]}"
  private static let builtInDNS: String = """
    kind: EndpointSlice, endpoints: [{addresses: [192.0.2.1]}, {addresses: [192.0.2.2]}],
      metadata: {name: kube-dns, namespace: kube-system, labels: {kubernetes.io/service-name: kube-dns,
        endpointslice.kubernetes.io/managed-by: dns-controller.taffrail.dev}}
    """

  private static func daemonSet(_ name: String, context: String = "") -> String {
    """
    kind: DaemonSet, metadata: {name: \(name), namespace: kube-system}, spec: {template: {spec:
      {hostNetwork: true, containers: [{name: a, image: a, securityContext: {\(context)}}]}}}
    """
  }

  /// Returns the findings about a pod and its new egress policy.
  private func plan(
    _ rule: String = usualRule, disable: String, others: [String] = [builtInDNS],
    unreadable: [String] = [], isApplied: Bool = false
  ) throws -> [String] {
    let objects =
      others + [
        """
        kind: ConfigMap, metadata: {name: taffrail-cluster, namespace: kube-system},
          data: {cluster.conf: 'disable: [\(disable)]'}
        """,
        """
        kind: Pod, metadata: {name: client}, status: {phase: Running, hostIP: 192.0.2.1},
          spec: {nodeName: a, containers: [{name: a, image: a}]}
        """,
      ]
    let policy = """
      kind: NetworkPolicy, metadata: {name: a},
        spec: {podSelector: {}, policyTypes: [Egress], egress: [\(rule)]}
      """
    let after = try VerdictTests.state(objects + [policy], unreadable: unreadable)
    let before = try VerdictTests.state(objects, unreadable: unreadable)
    return (isApplied ? Checks.findings(in: after) : Checks.findings(from: before, to: after))
      .filter { !$0.message.contains("outside the cluster") }.map { "\($0.severity) \($0.kind)" }
  }

  @Test(arguments: [
    (usualRule, ["harm connectionDenied"]),
    ("{to: [{ipBlock: {cidr: 10.96.0.10/32}}]}", ["harm connectionDenied"]),
    ("{to: [{ipBlock: {cidr: 192.0.2.2/32}}]}", ["harm connectionDenied"]),
    ("{to: [{ipBlock: {cidr: 192.0.2.1/32}}]}", ["warning connectionDenied"]),
    ("{to: [{ipBlock: {cidr: 192.0.2.0/24}}]}", []),
    ("{ports: [{port: 53, protocol: TCP}]}", ["harm connectionDenied"]),
    ("{ports: [{port: 53, protocol: UDP}]}", []),
  ])
  func onlyAnAddOnFiltersTheBuiltInDNS(rule: String, expected: [String]) throws {
    #expect(try plan(rule, disable: Self.addOn) == expected)
    #expect(try plan(rule, disable: "network").isEmpty)
    #expect(try plan(rule, disable: "").isEmpty)
  }

  @Test(arguments: [
    ("network", daemonSet("calico-node"), "harm connectionDenied"),
    ("network-policy", daemonSet("a", context: "privileged: true"), "harm connectionDenied"),
    (
      "network-policy", daemonSet("a", context: "capabilities: {add: [NET_ADMIN]}"),
      "harm connectionDenied"
    ),
    ("network-policy", daemonSet("node-exporter"), "warning referenceMissing"),
  ])
  func daemonSetsShowTheEnforcer(disable: String, daemonSet: String, expected: String) throws {
    #expect(try plan(disable: disable, others: [Self.builtInDNS, daemonSet]) == [expected])
  }

  @Test func theUsualRuleIsAFaultAlsoOnceItIsApplied() throws {
    #expect(try plan(disable: Self.addOn, isApplied: true) == ["harm connectionDenied"])
  }

  @Test func hiddenSettingsLeaveTheVerdictUnknown() throws {
    #expect(try plan(disable: "", unreadable: ["configmaps"]) == ["unknown unreadable"])
    let open = "{ports: [{port: 53, protocol: UDP}]}"
    #expect(try plan(open, disable: "", unreadable: ["configmaps"]).isEmpty)
  }

  @Test func onlyAnAddOnFiltersTheAPIServerOnAPodsOwnNode() throws {
    let api = [
      """
      kind: EndpointSlice, ports: [{port: 6443}], endpoints: [{addresses: [192.0.2.1]}],
        metadata: {name: a, namespace: default, labels: {kubernetes.io/service-name: kubernetes}}
      """,
      "kind: Role, metadata: {name: a}, rules: [{apiGroups: [''], resources: [pods], verbs: [get]}]",
      """
      kind: RoleBinding, metadata: {name: a}, roleRef: {kind: Role, name: a},
        subjects: [{kind: ServiceAccount, namespace: shop, name: default}]
      """,
    ]
    #expect(try plan(disable: "", others: api).isEmpty)
    #expect(try plan(disable: Self.addOn, others: api) == ["harm connectionDenied"])
  }
}
