import JSONDocument

extension GrowthScenario {
  /// The objects that admission reads. Each added item is followed by a write that they could affect.
  static let admission: [GrowthScenario] = [
    GrowthScenario(
      "validating-webhooks", usualCount: 10, item: { [webhook("Validating", $0)] }, use: configMap),
    GrowthScenario(
      "mutating-webhooks", usualCount: 10, item: { [webhook("Mutating", $0)] }, use: configMap),
    GrowthScenario(
      "validating-policies", usualCount: 20,
      item: {
        policy(
          "Validating", $0, spec: #""validations": [{"expression": "true"}]"#,
          binding: #", "validationActions": ["Deny"]"#)
      }, use: configMap),
    GrowthScenario(
      "mutating-policies", usualCount: 10,
      item: {
        policy(
          "Mutating", $0,
          spec: """
            "reinvocationPolicy": "Never",
            "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": "[JSONPatch{op: 'add', path: '/a', value: 1}]"}}]
            """)
      }, use: configMap),
    perNamespace(
      "resourcequotas", "ResourceQuota", spec: #"{"hard": {"pods": "10", "configmaps": "10"}}"#,
      status: "used"),
    perNamespace(
      "limitranges", "LimitRange",
      spec: #"{"limits": [{"type": "Container", "default": {"cpu": "1"}}]}"#),
    GrowthScenario(
      "priorityclasses", usualCount: 10,
      item: {
        [
          GrowthKind("scheduling.k8s.io/v1", "PriorityClass", "priorityclasses", namespace: nil)
            .create($0, #""value": 100"#)
        ]
      }, use: { [pod($0)] }),
    GrowthScenario(
      "runtimeclasses", usualCount: 10,
      item: {
        [
          GrowthKind("node.k8s.io/v1", "RuntimeClass", "runtimeclasses", namespace: nil)
            .create($0, #""handler": "runc""#)
        ]
      }, use: { [pod($0, spec: #""runtimeClassName": "\#($0)""#)] }),
  ]

  private static let admissionVersion: String = "admissionregistration.k8s.io/v1"

  /// Rules for an API group that does not exist, so that nothing is ever called or evaluated.
  private static func unmatchedRules(_ name: String) -> String {
    """
    [{"apiGroups": ["unused-\(name).example.com"], "apiVersions": ["*"], "resources": ["*"],
      "operations": ["CREATE", "UPDATE"]}]
    """
  }

  /// - Parameter type: `Validating` or `Mutating`.
  static func webhook(_ type: String, _ name: String) -> GrowthStep {
    let kind = type + "WebhookConfiguration"
    return GrowthKind(admissionVersion, kind, kind.lowercased() + "s", namespace: nil).create(
      name,
      """
      "webhooks": [{"name": "\(name).example.com", "sideEffects": "None",
        "admissionReviewVersions": ["v1"], "rules": \(unmatchedRules(name)),
        "clientConfig": {"service": {"namespace": "default", "name": "\(name)"}}}]
      """)
  }

  private static func policy(_ type: String, _ name: String, spec: String, binding: String = "")
    -> [GrowthStep]
  {
    let (kind, stem) = (type + "AdmissionPolicy", type.lowercased() + "admission")
    return [
      GrowthKind(admissionVersion, kind, stem + "policies", namespace: nil).create(
        name,
        #""spec": {"matchConstraints": {"resourceRules": \#(unmatchedRules(name))}, \#(spec)}"#),
      GrowthKind(admissionVersion, kind + "Binding", stem + "policybindings", namespace: nil)
        .create(name, #""spec": {"policyName": "\#(name)"\#(binding)}"#),
    ]
  }

  @Sendable private static func configMap(_ name: String) -> [GrowthStep] {
    [GrowthKind.configMaps.create(name)]
  }

  /// A kind that applies to every pod of its namespace, so that each namespace has one.
  ///
  /// - Parameter status: The status field that its controller writes.
  private static func perNamespace(
    _ resource: String, _ kind: String, spec: String, status: String? = nil
  ) -> GrowthScenario {
    @Sendable func steps(_ name: String, in namespace: String) -> [GrowthStep] {
      let objects = GrowthKind("v1", kind, resource, namespace: namespace)
      return [objects.create(name, #""spec": "# + spec)]
        + (status.map { [objects.expect(name, status: $0)] } ?? [])
    }
    return GrowthScenario(
      resource, usualCount: 50, item: { steps($0, in: "default") },
      filler: { [GrowthKind.namespaces.create($0)] + steps($0, in: $0) }, use: { [pod($0)] })
  }
}
