import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import ControllerManager

@Suite struct TokenSecretTests {
  private static func secret(
    type: String = TokenSecret.type, annotations: JSONValue, data: JSONValue? = nil
  ) -> JSONValue {
    var secret: JSONValue = [
      "metadata": ["name": "s", "namespace": "n", "uid": "1", "annotations": annotations],
      "type": .string(type),
    ]
    secret["data"] = data
    return secret
  }

  private static let account: JSONValue = ["metadata": ["name": "robot", "uid": "7"]]

  @Test func onlySecretsOfAnAccountCount() {
    #expect(TokenSecret(Self.secret(annotations: [:])) == nil)
    #expect(TokenSecret(Self.secret(annotations: [TokenSecret.accountName: ""])) == nil)
    let named: JSONValue = [TokenSecret.accountName: "robot"]
    #expect(TokenSecret(Self.secret(type: "Opaque", annotations: named)) == nil)
    #expect(TokenSecret(Self.secret(annotations: named))?.account == "robot")
  }

  @Test func whatIsMissingIsFilledIn() throws {
    let empty = try #require(
      TokenSecret(Self.secret(annotations: [TokenSecret.accountName: "robot"])))
    #expect(empty.isOf(Self.account) && !empty.hasToken)
    let filled = try #require(
      empty.filled(account: Self.account, token: "abc", rootCertificate: "root"))
    #expect(filled["data"] == ["token": "YWJj", "namespace": "bg==", "ca.crt": "cm9vdA=="])
    #expect(filled.at("metadata", "annotations", TokenSecret.accountUID) == "7")
    // Then there is nothing more to do.
    let again = try #require(TokenSecret(filled))
    #expect(again.hasToken)
    #expect(again.filled(account: Self.account, token: nil, rootCertificate: "root") == nil)
    // Another account of the same name has no part in it.
    #expect(!again.isOf(["metadata": ["name": "robot", "uid": "8"]]))
  }
}

extension WholeClusterTests {
  @Test func aSecretHoldsAnAccountsToken() async throws {
    try await withCluster { client in
      let account: JSONValue = [
        "apiVersion": "v1", "kind": "ServiceAccount", "metadata": ["name": "robot"],
      ]
      _ = try await client.create(.serviceAccounts, namespace: "default", object: account)
      _ = try await client.create(
        .secrets, namespace: "default",
        object: [
          "apiVersion": "v1", "kind": "Secret", "type": .string(TokenSecret.type),
          "metadata": ["name": "key", "annotations": [TokenSecret.accountName: "robot"]],
        ])
      try await eventuallyObserved("the secret has a token") {
        let secret = try await client.get(.secrets, namespace: "default", name: "key")
        return (TokenSecret(secret)?.hasToken == true, secret.text)
      }
      let secret = try await client.get(.secrets, namespace: "default", name: "key")
      let token = Base64.decode(secret.at("data", "token")?.stringValue ?? "") ?? []
      let review = try await client.create(
        GroupVersionResource(group: "authentication.k8s.io", resource: "tokenreviews"),
        namespace: nil,
        object: [
          "apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview",
          "spec": ["token": .string(String(decoding: token, as: UTF8.self))],
        ])
      #expect(
        review.at("status", "user", "username") == "system:serviceaccount:default:robot",
        "\(review.text)")
      // It goes with its account.
      try await client.delete(
        .serviceAccounts, namespace: "default", name: "robot", options: DeleteOptions())
      try await eventuallyObserved("the secret is gone") {
        let left = try await ignoringNotFound {
          try await client.get(.secrets, namespace: "default", name: "key")
        }
        return (left == nil, left?.text ?? "")
      }
    }
  }
}
