import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import ControllerManager

/// What a node that joins trusts `cluster-info` by.
@Suite struct ClusterInfoTests {
  private static func token(
    name: String = "bootstrap-token-abcdef", _ changes: [String: String?] = [:]
  ) -> JSONValue {
    var fields: [String: String?] = [
      "token-id": "abcdef", "token-secret": "0123456789abcdef", "usage-bootstrap-signing": "true",
      "expiration": "2030-01-01T00:00:00Z",
    ]
    fields.merge(changes) { $1 }
    var secret: JSONValue = ["metadata": ["name": .string(name)], "data": [:]]
    for (field, text) in fields {
      if let text { secret.set(.string(Base64.encode(text.utf8)), at: "data", field) }
    }
    return secret
  }

  /// In 2026.
  private static let now: Int64 = 1_780_000_000

  static let tokens: [(secret: JSONValue, counts: Bool)] = [
    (token(), true),
    (token(["expiration": nil]), true),
    (token(["expiration": "2020-01-01T00:00:00Z"]), false),
    (token(["usage-bootstrap-signing": nil]), false),
    (token(["usage-bootstrap-signing": "True"]), false),
    (token(["token-secret": ""]), false),
    (token(["token-id": "fedcba"]), false),
    (token(name: "abcdef"), false),
  ]

  @Test(arguments: tokens) func onlyGoodTokensForSigningSign(secret: JSONValue, counts: Bool) {
    #expect((ClusterInfo.token(in: secret, nowSeconds: Self.now) != nil) == counts)
  }

  /// Worked out by another program: HMAC with SHA-256 of the header and the content.
  private static let signature =
    "eyJhbGciOiJIUzI1NiIsImtpZCI6ImFiY2RlZiJ9..3ZR7IfHD4V0NLYjj9trDyCFIZSwMzkyMpnxx9vCiSPI"

  @Test func signaturesFollowTheTokens() throws {
    let bare: JSONValue = ["data": ["kubeconfig": "kind: Config\n", "other": "stays"]]
    let signed = try #require(
      ClusterInfo.signed(bare, tokens: [Self.token()], nowSeconds: Self.now))
    #expect(
      signed["data"] == [
        "kubeconfig": "kind: Config\n", "other": "stays",
        "jws-kubeconfig-abcdef": .string(Self.signature),
      ])
    // Then there is nothing more to do, until the token goes.
    #expect(ClusterInfo.signed(signed, tokens: [Self.token()], nowSeconds: Self.now) == nil)
    #expect(ClusterInfo.signed(signed, tokens: [], nowSeconds: Self.now) == bare)
    // Without a kubeconfig there is nothing to sign.
    let other: JSONValue = ["data": ["other": "x"]]
    #expect(ClusterInfo.signed(other, tokens: [Self.token()], nowSeconds: Self.now) == nil)
  }
}

extension WholeClusterTests {
  @Test func clusterInfoIsSignedByBootstrapTokens() async throws {
    try await withCluster { client in
      _ = try await client.create(
        .configMaps, namespace: "kube-public",
        object: [
          "apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": "cluster-info"],
          "data": ["kubeconfig": "kind: Config\n"],
        ])
      _ = try await client.create(
        .secrets, namespace: "kube-system",
        object: [
          "apiVersion": "v1", "kind": "Secret", "type": "bootstrap.kubernetes.io/token",
          "metadata": ["name": "bootstrap-token-abcdef"],
          "stringData": [
            "token-id": "abcdef", "token-secret": "0123456789abcdef",
            "usage-bootstrap-signing": "true",
          ],
        ])
      try await eventuallyObserved("cluster-info is signed") {
        let found = try await client.get(
          .configMaps, namespace: "kube-public", name: "cluster-info")
        return (found.at("data", "jws-kubeconfig-abcdef") != nil, found.text)
      }
    }
  }
}
