import Foundation
import JSONDocument
import KubernetesCore
import Testing

@testable import APIRegistry
@testable import APIServer

/// Tokens that upstream's controller manager wrote into Secrets.
@Suite struct SecretHeldTokenTests {
  private static func claims(uid: String = "u1") -> JSONValue {
    [
      "iss": "kubernetes/serviceaccount", "sub": "system:serviceaccount:default:bob",
      "kubernetes.io/serviceaccount/namespace": "default",
      "kubernetes.io/serviceaccount/secret.name": "held",
      "kubernetes.io/serviceaccount/service-account.name": "bob",
      "kubernetes.io/serviceaccount/service-account.uid": .string(uid),
    ]
  }

  private static func secret(_ token: String, labels: JSONValue = [:]) -> JSONValue {
    [
      "apiVersion": "v1", "kind": "Secret", "type": "Opaque",
      "metadata": ["name": "held", "labels": labels],
      "data": ["token": .string(Base64.encode(token.utf8))],
    ]
  }

  private static let leaving: JSONValue = ["deletionTimestamp": "2026-01-01T00:00:00Z"]
  static let cases: [(secret: JSONValue?, account: JSONValue?, reason: String?)] = [
    (secret("t"), ["metadata": ["uid": "u1"]], nil),
    (nil, ["metadata": ["uid": "u1"]], "Token has been invalidated"),
    (["metadata": leaving], ["metadata": ["uid": "u1"]], "Token has been invalidated"),
    (secret("s"), ["metadata": ["uid": "u1"]], "Token does not match server's copy"),
    (secret("t"), nil, "serviceaccounts \"bob\" not found"),
    (secret("t"), ["metadata": leaving], "ServiceAccount default/bob has been deleted"),
    (
      secret("t"), ["metadata": ["uid": "u2"]],
      "ServiceAccount UID (u2) does not match claim (u1)"
    ),
  ]

  @Test(arguments: cases)
  func itIsAsGoodAsItsSecretAndAccount(secret: JSONValue?, account: JSONValue?, reason: String?)
    throws
  {
    let token = try #require(SecretHeldToken(claims: Self.claims()))
    #expect(token.reasonToRefuse("t", secret: secret, account: account) == reason)
  }

  @Test func theCleanerOfUnusedTokensInvalidatesIt() throws {
    let token = try #require(SecretHeldToken(claims: Self.claims()))
    let marked = Self.secret("t", labels: [.init(SecretHeldToken.invalidSince): "2026-01-01"])
    let reason = token.reasonToRefuse("t", secret: marked, account: ["metadata": ["uid": "u1"]])
    #expect(reason?.contains("has been marked invalid") == true)
  }

  @Test(arguments: [
    "iss", "sub", "kubernetes.io/serviceaccount/namespace",
    "kubernetes.io/serviceaccount/secret.name",
    "kubernetes.io/serviceaccount/service-account.name",
    "kubernetes.io/serviceaccount/service-account.uid",
  ])
  func everyClaimIsNeeded(name: String) {
    var claims = Self.claims()
    claims[name] = "another"
    let isFree = name != "sub" && name != "iss"
    // The subject has to name the same account in the same namespace.
    let isOfSubject = name.hasSuffix("namespace") || name.hasSuffix("account.name")
    #expect((SecretHeldToken(claims: claims) != nil) == (isFree && !isOfSubject))
    claims[name] = nil
    #expect(SecretHeldToken(claims: claims) == nil)
  }

  /// Programs outside read these claims.
  @Test func theControllerManagerIsGivenSuchTokens() async throws {
    let secret: JSONValue = ["metadata": ["name": "held", "namespace": "default"]]
    let account: JSONValue = ["metadata": ["name": "bob", "namespace": "default", "uid": "u1"]]
    try await TestServer.run { server in
      let token = try await server.api.token(heldBy: secret, for: account)
      let parts = token.split(separator: ".")
      let claims = try JSONValue(parsing: try #require(Base64URL.decode(String(parts[1]))))
      #expect(claims == Self.claims())
      #expect(parts.count == 3 && SecretHeldToken(claims: claims) != nil)
    }
  }

  @Test func aServerTakesWhatItsKeySigned() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = "/api/v1/namespaces/default/"
      let account = try await admin.send(
        .POST, path + "serviceaccounts",
        ["apiVersion": "v1", "kind": "ServiceAccount", "metadata": ["name": "bob"]])
      let key = try TokenKey(pem: TestKeys.signing.get())
      let header: JSONValue = ["alg": .string(key.algorithm), "kid": .string(key.id)]
      let claims = Self.claims(uid: account.json.uid)
      let signed =
        Base64URL.encode(header.serialized()) + "." + Base64URL.encode(claims.serialized())
      let token =
        try signed + "." + Base64URL.encode(key.signature(for: Data(signed.utf8)))
      let bob = server.nobody.with("Authorization", "Bearer \(token)")
      #expect(try await bob.get("/api").status == 401)
      #expect(try await admin.send(.POST, path + "secrets", Self.secret(token)).status == 201)
      #expect(try await AccessTests.userName(of: bob) == "system:serviceaccount:default:bob")
      for (audiences, error) in [
        ([], nil),
        (
          ["there"],
          "[invalid bearer token, token audiences [\"https://kubernetes.default.svc\"] is invalid "
            + "for the target audiences [\"there\"]]"
        ),
      ] as [(JSONValue, String?)] {
        let review = try await admin.send(
          .POST, "/apis/authentication.k8s.io/v1/tokenreviews",
          [
            "apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview",
            "spec": ["token": .string(token), "audiences": audiences],
          ])
        #expect(review.json.at("status", "error")?.stringValue == error)
      }
    }
  }
}
