import JSONDocument
import KubernetesRules
import Testing

/// Single rules that most objects never meet.
@Suite struct RuleCornerTests {
  /// Of these kinds upstream looks at the name no closer than a path needs.
  @Test(arguments: [
    ("PodDisruptionBudget", "A_b", true), ("PodDisruptionBudget", "a%b", false),
    ("CertificateSigningRequest", "node:A", true), ("ConfigMap", "A_b", false),
  ])
  func names(kind: String, name: String, isGood: Bool) throws {
    let resource = try info(kind)
    var object: JSONValue = ["metadata": ["name": .string(name)]]
    if resource.namespaced { object.set("n", at: "metadata", "namespace") }
    let fields = Validation.create(object, resource: resource).map(\.field)
    #expect(fields.contains("metadata.name") != isGood)
  }

  @Test(arguments: [(1, 2, true), (2, 2, true), (2, 1, false), (0, -1, false)])
  func collisionsAreNeverForgotten(before: Int64, after: Int64, isGood: Bool) throws {
    func set(_ count: Int64) -> JSONValue {
      [
        "metadata": ["name": "a", "namespace": "n"],
        "status": ["replicas": 0, "collisionCount": .int(count)],
      ]
    }
    let fields = Validation.update(
      new: set(after), old: set(before), resource: try info("StatefulSet"), subresource: "status"
    ).map(\.field)
    #expect(fields.contains("status.collisionCount") != isGood)
  }

  @Test(arguments: [
    ("v1", true), ("a/v1", true), ("", false), ("a/", false), ("/", false), ("a/b/v1", false),
  ])
  func ownersHaveAVersion(apiVersion: String, isGood: Bool) throws {
    let owner: JSONValue = [
      "apiVersion": .string(apiVersion), "kind": "ConfigMap", "name": "x", "uid": "u",
    ]
    let errors = Validation.create(
      ["metadata": ["name": "a", "namespace": "n", "ownerReferences": [owner]]],
      resource: try info("ConfigMap"))
    #expect(errors.map(\.field) == (isGood ? [] : ["metadata.ownerReferences.apiVersion"]))
  }

  @Test func rolesStayAsTheyAreNamed() throws {
    func binding(_ role: String) -> JSONValue {
      [
        "metadata": ["name": "a", "namespace": "n"],
        "roleRef": [
          "apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": .string(role),
        ],
      ]
    }
    let errors = Validation.update(
      new: binding("b"), old: binding("a"), resource: try info("RoleBinding"))
    #expect(errors.map(\.detail) == ["cannot change roleRef"])
    #expect(
      errors.first?.value
        == ["APIGroup": "rbac.authorization.k8s.io", "Kind": "Role", "Name": "b"])
  }
}
