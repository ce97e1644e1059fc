import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// Acting as others, above all by the rights of constrained impersonation.
@Suite struct ImpersonationTests {
  private static let robot = UserInfo(
    name: "system:serviceaccount:default:robot",
    extra: ["authentication.kubernetes.io/node-name": ["one"]])

  /// Whom somebody asks for, in which ways that may be tried, and the groups by the first of them.
  static let wishes: [(HTTPHeaders, [Impersonation.Mode], groups: [String])] = [
    (["Impersonate-User": "jane"], [.userInfo, .unconstrained], ["system:authenticated"]),
    (
      ["Impersonate-User": "jane", "Impersonate-Group": "a"], [.userInfo, .unconstrained],
      ["a", "system:authenticated"]
    ),
    (
      ["Impersonate-User": "system:anonymous"], [.userInfo, .unconstrained],
      ["system:unauthenticated"]
    ),
    (
      ["Impersonate-User": "system:node:one"], [.associatedNode, .arbitraryNode, .unconstrained],
      ["system:nodes", "system:authenticated"]
    ),
    (
      ["Impersonate-User": "system:node:two"], [.arbitraryNode, .unconstrained],
      ["system:nodes", "system:authenticated"]
    ),
    (
      ["Impersonate-User": "system:node:one", "Impersonate-Group": "a"], [.unconstrained],
      ["a", "system:authenticated"]
    ),
    (
      ["Impersonate-User": "system:serviceaccount:n:a"], [.serviceAccount, .unconstrained],
      ["system:serviceaccounts", "system:serviceaccounts:n", "system:authenticated"]
    ),
    (
      ["Impersonate-User": "system:serviceaccount:n:a", "Impersonate-Uid": "1"], [.unconstrained],
      ["system:serviceaccounts", "system:serviceaccounts:n", "system:authenticated"]
    ),
  ]

  @Test(arguments: wishes)
  func waysToActAsSomebody(
    headers: HTTPHeaders, modes: [Impersonation.Mode], groups: [String]
  ) throws {
    let asked = try #require(try Impersonation.requested(headers))
    let fitting = Impersonation.Mode.allCases.filter { $0.fits(asked, by: Self.robot) }
    #expect(fitting == modes)
    #expect(fitting.first?.identity(of: asked).groups == groups)
  }

  private static let roles = "/apis/rbac.authorization.k8s.io/v1"

  @Test func constrainedRightsNeverMakeAnAdministrator() async throws {
    try await TestServer.run { server in
      let role: JSONValue = [
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
        "metadata": ["name": "act"],
        "rules": [
          [
            "verbs": ["impersonate:user-info"], "apiGroups": ["authentication.k8s.io"],
            "resources": ["users", "groups", "userextras/scopes"],
          ],
          [
            "verbs": ["impersonate-on:user-info:list"], "apiGroups": [""],
            "resources": ["configmaps"],
          ],
        ],
      ]
      let binding: JSONValue = [
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
        "metadata": ["name": "act"],
        "roleRef": [
          "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "act",
        ],
        "subjects": [["kind": "ServiceAccount", "name": "robot", "namespace": "default"]],
      ]
      let token = try await AccessTests.robotToken(server)
      #expect(try await server.admin.send(.POST, Self.roles + "/clusterroles", role).status == 201)
      #expect(
        try await server.admin.send(.POST, Self.roles + "/clusterrolebindings", binding).status
          == 201)
      let path = "/api/v1/namespaces/default/configmaps"
      let jane = server.nobody.with("Authorization", "Bearer \(token)")
        .with("Impersonate-User", "jane")
      // The refusal is Jane's own, so the robot was her.
      #expect(
        try await jane.get(path).message.hasPrefix("configmaps is forbidden: User \"jane\""))
      let boss = try await jane.with("Impersonate-Group", "system:masters").get(path)
      #expect(boss.status == 403)
      #expect(boss.message.hasSuffix("impersonating the system:masters group is not allowed"))
      let scoped = try await jane.with("Impersonate-Extra-Scopes", "a").get(path)
      #expect(scoped.message.contains("impersonating an invalid key in extra is not allowed"))
      let other = try await jane.get(path + "/a")
      #expect(other.message.contains("cannot impersonate-on:user-info:get resource"))
    }
  }
}
