import JSONDocument
import KubernetesClient
import KubernetesCore

/// The service account tokens in volumes of this node's pods, each renewed before it expires.
actor PodTokens {
  struct Request: Sendable, Hashable {
    var namespace: String
    var account: String
    var pod: String
    var uid: String
    var audience: String
    var expirationSeconds: Int64
  }

  private struct Token {
    var text: String
    var issued: Timestamp
    var renewal: Timestamp
    var expiry: Timestamp
  }

  private let client: any KubernetesClient
  private var tokens: [Request: Token] = [:]

  init(client: any KubernetesClient) { self.client = client }

  /// When four fifths of its life are over, and after a day at the latest; upstream's figures. Pure.
  static func renewal(issued: Timestamp, expiry: Timestamp) -> Timestamp {
    let seconds = expiry.milliseconds(since: issued) / 1000
    return issued.adding(seconds: min(seconds * 4 / 5, 24 * 3600))
  }

  /// Whether the issuer's clock agreed with the node's, to judge by the token's expiry. Otherwise the
  /// token may be invalid once both clocks are right.
  static func isPlausible(issued: Timestamp, expiry: Timestamp, requestedSeconds: Int64) -> Bool {
    expiry > issued && expiry.milliseconds(since: issued) / 1000 - 300 <= requestedSeconds
  }

  func token(_ request: Request) async throws -> String {
    let known = tokens[request]
    if let known, known.issued <= .now, Timestamp.now < known.renewal { return known.text }
    do {
      let issued = Timestamp.now
      let answer = try await client.create(
        .serviceAccounts, namespace: request.namespace, object: Self.object(request),
        subresource: (name: request.account, subresource: "token"))
      guard let text = answer.at("status", "token")?.stringValue else {
        throw PodError(
          "FailedMount", "the API server returned no token for service account \"\(request.account)\"")
      }
      let expiry =
        answer.at("status", "expirationTimestamp")?.stringValue.flatMap { Timestamp(parsing: $0) }
        ?? issued.adding(seconds: request.expirationSeconds)
      let isPlausible = Self.isPlausible(
        issued: issued, expiry: expiry, requestedSeconds: request.expirationSeconds)
      tokens[request] = Token(
        text: text, issued: issued,
        renewal: isPlausible
          ? Self.renewal(issued: issued, expiry: expiry) : issued.adding(seconds: 30),
        expiry: expiry)
      return text
    } catch {
      // The old one does until it expires.
      if let known, Timestamp.now < known.expiry { return known.text }
      throw error
    }
  }

  /// Returns a token together with its expiry.
  func tokenWithExpiry(_ request: Request) async throws -> (text: String, expiry: Timestamp) {
    let text = try await token(request)
    return (text, tokens[request]?.expiry ?? .now)
  }

  func forget(_ uid: String) { tokens = tokens.filter { $0.key.uid != uid } }

  private static func object(_ request: Request) -> JSONValue {
    var object: JSONValue = [
      "apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest",
      "spec": [
        "expirationSeconds": .int(request.expirationSeconds),
        "boundObjectRef": [
          "apiVersion": "v1", "kind": "Pod", "name": .string(request.pod),
          "uid": .string(request.uid),
        ],
      ],
    ]
    if !request.audience.isEmpty {
      object.set([.string(request.audience)], at: "spec", "audiences")
    }
    return object
  }
}
