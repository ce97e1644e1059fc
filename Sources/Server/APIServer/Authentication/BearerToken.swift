import KubernetesCore
import NIOHTTP1

/// Where requests carry bearer tokens. Pure.
enum BearerToken {
  /// What a place for a token holds.
  enum Found: Sendable, Hashable {
    case none
    case token(String)
    case malformed
  }

  /// Before a token among the subprotocols of a WebSocket, in base64 for URLs without padding.
  static let subprotocolPrefix = "base64url.bearer.authorization.k8s.io."

  /// The token of the header `Authorization`; whatever else stands there is not looked at.
  static func inHeader(_ headers: HTTPHeaders) -> Found {
    guard let header = headers.first(name: "authorization") else { return .none }
    let parts = header.trimmed.split(
      separator: " ", maxSplits: 2, omittingEmptySubsequences: false)
    guard parts.count > 1, parts[0].lowercased() == "bearer", !parts[1].isEmpty else {
      return .none
    }
    return .token(String(parts[1]))
  }

  /// The token among a WebSocket's subprotocols: pages in browsers can set no other header.
  static func inSubprotocols(_ headers: HTTPHeaders) -> Found {
    let (tokens, others) = subprotocols(headers)
    guard let first = tokens.first else { return .none }
    // One of the others is for the server to agree to.
    guard tokens.count == 1, !others.isEmpty, !first.contains("="),
      let bytes = Base64URL.decode(first), !bytes.isEmpty,
      let token = String(validating: bytes, as: UTF8.self)
    else { return .malformed }
    return .token(token)
  }

  /// The headers without that token, which is for this server alone.
  static func withoutSubprotocol(_ headers: HTTPHeaders) -> HTTPHeaders {
    var headers = headers
    headers.replaceOrAdd(
      name: "Sec-WebSocket-Protocol", value: subprotocols(headers).others.joined(separator: ", "))
    return headers
  }

  private static func subprotocols(_ headers: HTTPHeaders) -> (tokens: [String], others: [String]) {
    guard WebSocketHandshake.isAsked(by: headers) else { return ([], []) }
    var tokens: [String] = []
    var others: [String] = []
    for name in headers[canonicalForm: "sec-websocket-protocol"] {
      if name.hasPrefix(subprotocolPrefix) {
        tokens.append(String(name.dropFirst(subprotocolPrefix.count)))
      } else {
        others.append(String(name))
      }
    }
    return (tokens, others)
  }
}
