import Foundation

/// A WireGuard public key.
public struct WireGuardKey: Sendable, Hashable, CustomStringConvertible {
  /// The 32 bytes in base64. Equal keys have equal text.
  public let description: String

  /// Returns nil unless `text` is the canonical base64 form of 32 bytes, not all of them zero.
  public init?(_ text: String) {
    guard let bytes = Data(base64Encoded: text), bytes.count == 32,
      bytes.base64EncodedString() == text, bytes.contains(where: { $0 != 0 })
    else { return nil }
    description = text
  }
}
