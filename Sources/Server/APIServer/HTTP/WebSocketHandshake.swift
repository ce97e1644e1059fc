import Crypto
import HTTPRelay
import KubernetesCore
import NIOHTTP1

/// A client's wish to exchange WebSocket messages on its connection (RFC 6455, section 4.2).
struct WebSocketHandshake: Sendable {
  /// Of RFC 6455, section 1.3.
  private static let keySuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

  private let key: String
  /// The subprotocols that the client speaks, the one it likes best first.
  let subprotocols: [String]

  static func isAsked(by headers: HTTPHeaders) -> Bool {
    ForwardedHeaders.isUpgrade(headers)
      && headers.first(name: "upgrade")?.lowercased() == "websocket"
  }

  /// Nil for a request that asks for no WebSocket.
  ///
  /// - Throws: 400 where it asks for one that can't be.
  init?(_ headers: HTTPHeaders) throws(APIStatus) {
    guard Self.isAsked(by: headers) else { return nil }
    guard let key = headers.first(name: "sec-websocket-key"), !key.isEmpty,
      headers.first(name: "sec-websocket-version") == "13"
    else {
      throw .badRequest("a WebSocket upgrade requires Sec-WebSocket-Key and Sec-WebSocket-Version: 13")
    }
    self.key = key
    subprotocols = headers[canonicalForm: "sec-websocket-protocol"].map(String.init)
  }

  /// The headers of the answer that agrees.
  func headers(agreeingTo subprotocol: String?) -> HTTPHeaders {
    let digest = Insecure.SHA1.hash(data: Array((key + Self.keySuffix).utf8))
    var headers: HTTPHeaders = [
      "Upgrade": "websocket", "Connection": "Upgrade",
      "Sec-WebSocket-Accept": Base64.encode(Array(digest)),
    ]
    if let subprotocol { headers.add(name: "Sec-WebSocket-Protocol", value: subprotocol) }
    return headers
  }
}
