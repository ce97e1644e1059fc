import NIOCore
import SwiftASN1

/// A subject alternative name or a name constraint, of a kind that Go knows. Pure.
struct GeneralName: Sendable, Equatable, CustomStringConvertible {
  enum Kind: UInt {
    case email = 1
    case dns = 2
    case uri = 6
    case address = 7
  }

  let kind: Kind
  /// ASCII text or an address. In a constraint, the mask follows the address.
  let bytes: ArraySlice<UInt8>

  /// Nil for other kinds.
  init?(_ node: ASN1Node) {
    guard let kind = node.contextTag.flatMap(Kind.init), let bytes = try? node.bytes() else {
      return nil
    }
    (self.kind, self.bytes) = (kind, bytes)
  }

  var description: String {
    guard kind == .address else { return String(escaping: bytes) }
    let address = bytes.prefix([8, 32].contains(bytes.count) ? bytes.count / 2 : bytes.count)
    return (try? SocketAddress(packedIPAddress: ByteBuffer(bytes: address), port: 0))?.ipAddress
      ?? "?"
  }
}
