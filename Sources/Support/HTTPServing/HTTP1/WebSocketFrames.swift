import NIOCore

/// The frames that a WebSocket server sends (RFC 6455).
package enum WebSocketFrames {
  /// A close frame with the status 1000.
  package static var end: ByteBuffer { frame(opcode: 8, ByteBuffer(integer: UInt16(1000))) }

  package static func text(_ bytes: ByteBuffer) -> ByteBuffer { frame(opcode: 1, bytes) }

  package static func binary(_ bytes: ByteBuffer) -> ByteBuffer { frame(opcode: 2, bytes) }

  static func pong(_ payload: ByteBuffer) -> ByteBuffer { frame(opcode: 10, payload) }

  /// Returns a final, unmasked frame (section 5.2).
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
