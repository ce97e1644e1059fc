import HTTPServing
import KubernetesCore
import NIOCore
import NIOHTTP1

/// An answer that a client takes as WebSocket messages instead of a body (RFC 6455). Of what the client sends
/// only `WebSocketListener` takes notice.
struct WebSocketOutput: Sendable {
  /// How bytes become messages.
  private enum Form { case binary, text, base64 }

  /// Kubernetes' names for those of bytes of any kind; without one they are binary.
  private static let plain = "binary.k8s.io"
  private static let base64 = "base64.binary.k8s.io"

  private let handshake: WebSocketHandshake
  /// The one that both know; nil where the client names none.
  private let subprotocol: String?
  private let form: Form

  /// For bytes of any kind. Nil for a request that asks for no WebSocket.
  ///
  /// - Throws: 400 where it asks for one that can't be.
  init?(_ headers: HTTPHeaders) throws(APIStatus) {
    guard let handshake = try WebSocketHandshake(headers) else { return nil }
    self.handshake = handshake
    let asked = handshake.subprotocols
    subprotocol = asked.first { [Self.plain, Self.base64, ""].contains($0) }
    guard asked.isEmpty || subprotocol != nil else {
      throw .badRequest(
        "none of the subprotocols \(asked.joined(separator: ", ")) is supported; use \(Self.plain) "
          + "or \(Self.base64)")
    }
    form = subprotocol == Self.base64 ? .base64 : .binary
  }

  /// For the events of a watch, each of which is a message, whatever the subprotocol. Nil for a request that
  /// asks for no WebSocket.
  ///
  /// - Throws: 400 where it asks for one that can't be.
  init?(eventsFor headers: HTTPHeaders, isText: Bool) throws(APIStatus) {
    guard let handshake = try WebSocketHandshake(headers) else { return nil }
    self.handshake = handshake
    subprotocol = handshake.subprotocols.first
    form = isText ? .text : .binary
  }

  func response(_ write: @escaping @Sendable (ResponseStream) async -> Void) -> HTTPResponse {
    var response = HTTPResponse(status: .switchingProtocols, bytes: [])
    response.headers = handshake.headers(agreeingTo: subprotocol == "" ? nil : subprotocol)
    response.body = .stream(write)
    return response
  }

  /// The bytes as one whole message.
  @Sendable func frame(_ bytes: ByteBuffer) -> ByteBuffer {
    switch form {
    case .binary: WebSocketFrames.binary(bytes)
    case .text: WebSocketFrames.text(bytes)
    case .base64:
      WebSocketFrames.text(ByteBuffer(string: Base64.encode(Array(bytes.readableBytesView))))
    }
  }

  /// The message that nothing more comes, with the status 1000 of section 7.4.1.
  @Sendable func end() -> ByteBuffer { WebSocketFrames.end }
}
