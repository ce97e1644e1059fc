import KubernetesAPI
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

  func response(_ write: @escaping @Sendable (ResponseStream) async -> Void) -> APIResponse {
    var response = APIResponse(status: .switchingProtocols, bytes: [])
    response.headers = handshake.headers(agreeingTo: subprotocol == "" ? nil : subprotocol)
    response.body = .stream(write)
    return response
  }

  /// The bytes as one whole message.
  @Sendable func frame(_ bytes: ByteBuffer) -> ByteBuffer {
    switch form {
    case .binary: Self.binary(bytes)
    case .text: Self.frame(opcode: 1, bytes)
    case .base64:
      Self.frame(opcode: 1, ByteBuffer(string: Base64.encode(Array(bytes.readableBytesView))))
    }
  }

  /// The message that nothing more comes, with the status 1000 of section 7.4.1.
  @Sendable func end() -> ByteBuffer { Self.end }

  static var end: ByteBuffer { frame(opcode: 8, ByteBuffer(integer: UInt16(1000))) }

  /// The answer to a client that asks whether the server is still there.
  static func pong(_ payload: ByteBuffer) -> ByteBuffer { frame(opcode: 10, payload) }

  /// A message of bytes.
  static func binary(_ bytes: ByteBuffer) -> ByteBuffer { frame(opcode: 2, bytes) }

  /// A final frame of a server, which is not masked (section 5.2).
  private static func frame(opcode: UInt8, _ payload: ByteBuffer) -> ByteBuffer {
    let count = payload.readableBytes
    var frame = ByteBuffer(integer: 0x80 | opcode)
    switch count {
    case ..<126: frame.writeInteger(UInt8(count))
    case ..<65_536:
      frame.writeInteger(UInt8(126))
      frame.writeInteger(UInt16(count))
    default:
      frame.writeInteger(UInt8(127))
      frame.writeInteger(UInt64(count))
    }
    frame.writeImmutableBuffer(payload)
    return frame
  }
}
