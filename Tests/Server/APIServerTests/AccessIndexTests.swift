import JSONDocument
import Keyspace
import KubernetesCore
import TestSupport
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct AccessIndexTests {
  private static func storeKey(of object: JSONValue) -> Key {
    Key(
      resource: (object["kind"]?.stringValue ?? "").lowercased() + "s", group: Authorizer.group,
      namespace: object.meta.namespace, name: object.meta.name)
  }

  /// RBAC without an index: every query reads every binding.
  private struct Scan {
    var objects: [Key: JSONValue] = [:]

    func rules(of role: RoleReference) -> [PolicyRule]? {
      objects.values.first {
        $0["kind"]?.stringValue == role.kind && $0.meta.namespace == role.namespace
          && $0.meta.name == role.name
      }.map(PolicyRule.rules(of:))
    }

    func bindings(of user: UserInfo, namespace: String) -> [JSONValue] {
      objects.values.filter { binding in
        ["", namespace].contains(binding.meta.namespace)
          && (binding["subjects"]?.arrayValue ?? []).contains { subject in
            let name = subject["name"]?.stringValue ?? ""
            let home = subject["namespace"]?.stringValue ?? binding.meta.namespace
            return switch subject["kind"]?.stringValue {
            case "User": user.name == name
            case "Group": user.groups.contains(name)
            default: user.name == "system:serviceaccount:\(home):\(name)"
            }
          }
      }
    }
  }

  private struct Generator {
    var random: SplitMix64

    mutating func pick(_ values: String...) -> String {
      values[.random(in: values.indices, using: &random)]
    }

    mutating func object() -> JSONValue {
      let kind = pick("Role", "ClusterRole", "RoleBinding", "RoleBinding", "ClusterRoleBinding")
      let isCluster = kind.hasPrefix("Cluster")
      var object: JSONValue = ["kind": .string(kind)]
      object.set(.string(pick("p", "q", "r", "s")), at: "metadata", "name")
      if !isCluster { object.set(.string(pick("a", "b")), at: "metadata", "namespace") }
      let count = Int.random(in: 0...3, using: &random)
      guard kind.hasSuffix("Binding") else {
        object["rules"] = .array((0..<count).map { _ in rule().json })
        return object
      }
      let roleKind = isCluster ? "ClusterRole" : pick("Role", "ClusterRole")
      object["roleRef"] = ["kind": .string(roleKind), "name": .string(pick("p", "q", "r"))]
      object["subjects"] = .array((0..<count).map { _ in subject() })
      return object
    }

    private mutating func rule() -> PolicyRule {
      let verbs = [pick("get", "list", "delete")]
      return pick("path", "resource", "resource") == "path"
        ? PolicyRule(verbs: verbs, paths: ["/metrics"])
        : PolicyRule(verbs: verbs, groups: [""], resources: [pick("pods", "secrets")])
    }

    private mutating func subject() -> JSONValue {
      let kind = pick("User", "Group", "ServiceAccount")
      let name = kind == "User" ? pick("x", "y", "system:serviceaccount:a:x") : pick("x", "y")
      var subject: JSONValue = ["kind": .string(kind), "name": .string(name)]
      if pick("own", "other") == "other" { subject["namespace"] = .string(pick("a", "b")) }
      return subject
    }

    mutating func access() -> AccessAttributes {
      let user = UserInfo(
        name: pick("x", "z", "system:serviceaccount:a:x", "system:serviceaccount:b:y"),
        groups: [pick("x", "z"), pick("y", "z", "z")])
      let verb = pick("get", "list", "delete")
      guard pick("path", "resource", "resource") == "resource" else {
        return AccessAttributes(user: user, verb: verb, path: "/metrics")
      }
      return AccessAttributes(
        user: user, verb: verb, group: "", resource: pick("pods", "secrets"),
        namespace: pick("", "a", "b"))
    }
  }

  @Test(arguments: 0..<8) func theIndexAgreesWithAScanAfterEveryChange(seed: Int) {
    var generator = Generator(random: SplitMix64(seed: UInt64(seed)))
    var (policy, scan) = (AccessPolicy(), Scan())
    var outcomes: Set<Bool> = []
    for _ in 0..<200 {
      let object = generator.object()
      let key = Self.storeKey(of: object)
      scan.objects[key] = generator.pick("put", "put", "delete") == "put" ? object : nil
      policy.set(key, to: scan.objects[key])
      var rebuilt = AccessPolicy()
      for (key, object) in scan.objects { rebuilt.set(key, to: object) }
      for _ in 0..<4 {
        let access = generator.access()
        outcomes.insert(compare(policy, with: scan, access))
        // Reasons and the order of rules do not depend on the order of changes.
        #expect(policy.decide(access) == rebuilt.decide(access))
        #expect(
          policy.rules(for: access.user, namespace: access.namespace)
            == rebuilt.rules(for: access.user, namespace: access.namespace))
      }
    }
    #expect(outcomes == [true, false])
  }

  /// Returns whether the access is allowed.
  private func compare(_ policy: AccessPolicy, with scan: Scan, _ access: AccessAttributes) -> Bool
  {
    let (user, namespace) = (access.user, access.namespace)
    let bindings = scan.bindings(of: user, namespace: namespace)
    let roles = Set(bindings.map { RoleReference(binding: $0) })
    let rules = roles.flatMap { scan.rules(of: $0) ?? [] }
    #expect(
      policy.rules(for: user, namespace: namespace).map(RuleCoverage.text).sorted()
        == rules.map(RuleCoverage.text).sorted())
    #expect(
      policy.missingRoles(of: user, namespace: namespace).sorted()
        == roles.filter { scan.rules(of: $0) == nil }.map(\.missing).sorted())
    #expect(roles.allSatisfy { policy.rules(of: $0) == scan.rules(of: $0) })
    let reasons = bindings.compactMap { binding -> String? in
      let role = RoleReference(binding: binding)
      guard scan.rules(of: role)?.contains(where: { $0.allows(access) }) == true else { return nil }
      let name = [binding.meta.name, binding.meta.namespace].filter { !$0.isEmpty }
      return "Binding \"\(name.joined(separator: "/"))\" of \(role.kind) \"\(role.name)\""
    }
    let decision = policy.decide(access)
    #expect(policy.allows(access) == !reasons.isEmpty)
    #expect(decision.isAllowed == !reasons.isEmpty)
    #expect(!decision.isAllowed || reasons.contains { decision.reason.contains($0) })
    return decision.isAllowed
  }
}
