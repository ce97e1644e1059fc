import JSONDocument
import KubernetesRules
import Testing

@Suite struct PolicyTypeCheckTests {
  func policy(_ expression: String, resources: JSONValue = ["deployments"], variable: String = "1")
    -> JSONValue
  {
    [
      "spec": [
        "matchConstraints": [
          "resourceRules": [
            ["apiGroups": ["apps"], "apiVersions": ["v1"], "resources": resources]
          ]
        ],
        "variables": [["name": "x", "expression": .string(variable)]],
        "validations": [["expression": .string(expression)]],
      ]
    ]
  }

  @Test(arguments: [
    "object.spec.replicas > 1", "variables.x % 2 == 1", "'a' in object.metadata.labels",
    "object.spec.template.spec.containers.all(c, c.image.startsWith('x'))",
    "!has(oldObject.spec.paused) || request.operation == 'CREATE'",
  ])
  func whatFits(expression: String) {
    let policy = policy(expression, variable: "object.spec.replicas")
    #expect(PolicyTypeCheck().result(of: policy) == [:])
  }

  @Test(arguments: ["object.spec.maxReplicas > 1", "object.spec.replicas == 'one'"])
  func whatDoesNot(expression: String) {
    let warnings = PolicyTypeCheck().result(of: policy(expression))["expressionWarnings"]
    #expect(warnings?.arrayValue?.count == 1)
    #expect(warnings?[0]?["fieldRef"] == "spec.validations[0].expression")
    let text = warnings?[0]?["warning"]?.stringValue ?? ""
    #expect(text.hasPrefix("apps/v1, Kind=Deployment: "))
  }

  @Test func onlyWhatIsNamedIsLookedAt() {
    let check = PolicyTypeCheck()
    #expect(check.result(of: policy("object.spec.x > 1", resources: ["*"])) == [:])
    let both = check.result(
      of: policy("object.spec.x > 1", resources: ["deployments", "daemonsets"]))
    let text = both["expressionWarnings"]?[0]?["warning"]?.stringValue ?? ""
    #expect(text.contains("Kind=Deployment: ") && text.contains("Kind=DaemonSet: "))
  }

  @Test func kindsAreNamedInTheirOrder() {
    var policy = policy("object.nope == 1")
    policy.set(
      [
        [
          "apiGroups": ["apps", ""], "apiVersions": ["v1"],
          "resources": ["deployments", "secrets"],
        ]
      ], at: "spec", "matchConstraints", "resourceRules")
    let problem = "ERROR: <input>:1:7: undefined field 'nope'\n | object.nope == 1\n | ......^\n"
    #expect(
      PolicyTypeCheck().result(of: policy)["expressionWarnings"]?[0]?["warning"]?.stringValue
        == "/v1, Kind=Secret: \(problem)\napps/v1, Kind=Deployment: \(problem)")
  }

  @Test func customKindsAreCheckedByTheirSchemas() {
    let definition: JSONValue = [
      "metadata": ["name": "crontabs.stable.example.com"],
      "spec": [
        "group": "stable.example.com", "scope": "Namespaced",
        "versions": [
          [
            "name": "v1", "served": true, "storage": true,
            "schema": [
              "openAPIV3Schema": [
                "type": "object",
                "properties": [
                  "spec": ["type": "object", "properties": ["replicas": ["type": "integer"]]]
                ],
              ]
            ],
          ]
        ],
      ],
      "status": [
        "acceptedNames": ["plural": "crontabs", "kind": "CronTab"],
        "conditions": [["type": "Established", "status": "True"]],
      ],
    ]
    func warning(_ expression: String, version: String = "v1") -> String? {
      let rule: JSONValue = [
        "apiGroups": ["stable.example.com"], "apiVersions": [.string(version)],
        "resources": ["crontabs"],
      ]
      let policy: JSONValue = [
        "spec": [
          "matchConstraints": ["resourceRules": [rule]],
          "validations": [["expression": .string(expression)]],
        ]
      ]
      return PolicyTypeCheck(definitions: [definition]).result(of: policy)
        .at("expressionWarnings")?[0]?["warning"]?.stringValue
    }
    #expect(warning("object.spec.replicas > 1 && 'a' in object.metadata.labels") == nil)
    let wrong = warning("object.spec.replicas > '1'") ?? ""
    #expect(wrong.hasPrefix("stable.example.com/v1, Kind=CronTab: "))
    #expect(wrong.contains("found no matching overload for '_>_' applied to '(int, string)'"))
    #expect(
      warning("object.spec.maxRetries < 10")?.contains("undefined field 'maxRetries'") == true)
    // Of what isn't served nothing is known.
    #expect(warning("object.spec.maxRetries < 10", version: "v2") == nil)
  }
}
