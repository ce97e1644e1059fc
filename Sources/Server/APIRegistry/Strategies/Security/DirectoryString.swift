import SwiftASN1
import X509

/// Decodes the value of a distinguished name attribute, in any ASN.1 string type.
///
/// X509 decodes only UTF8String, PrintableString and IA5String. Go and OpenSSL accept more, so a
/// check that denies a name must read them all.
enum DirectoryString {
  /// Returns the attribute's text, or `nil` if the value is not a primitive ASN.1 value.
  static func text(of value: RelativeDistinguishedName.Attribute.Value) -> String? {
    if let text = String(value) { return text }
    var serializer = DER.Serializer()
    guard (try? serializer.serialize(ASN1Any(value))) != nil,
      let node = try? DER.parse(serializer.serializedBytes),
      case .primitive(let content) = node.content
    else { return nil }
    let width: Int =
      switch node.identifier {
      case .bmpString: 2
      case .universalString: 4
      default: 1
      }
    return text(Array(content), bytesPerCharacter: width)
  }

  /// Decodes fixed-width big-endian code points, without a terminating NUL.
  private static func text(_ bytes: [UInt8], bytesPerCharacter width: Int) -> String {
    var codes: [UInt32] = stride(from: 0, to: bytes.count, by: width).map { start in
      bytes[start...].prefix(width).reduce(0) { (code: UInt32, byte: UInt8) in
        code << 8 | UInt32(byte)
      }
    }
    if codes.last == 0 { codes.removeLast() }
    return String(decoding: codes, as: UTF32.self)
  }
}
