import SwiftASN1

extension ASN1Node {
  /// Parses a DER value of a certificate.
  init(der: ArraySlice<UInt8>) throws(CertificateError) {
    do { self = try DER.parse(der) } catch { throw .malformed }
  }

  /// The number of a context-specific tag, such as 3 for `[3]`.
  var contextTag: UInt? { identifier.tagClass == .contextSpecific ? identifier.tagNumber : nil }

  /// Returns the elements of a constructed value, which must have at least `minimum`.
  func children(minimum: Int = 0) throws(CertificateError) -> [ASN1Node] {
    guard case .constructed(let nodes) = content else { throw .malformed }
    let children = Array(nodes)
    guard children.count >= minimum else { throw .malformed }
    return children
  }

  /// Returns the content of a primitive value, which must be of `type` if that is given.
  func bytes(_ type: ASN1Identifier? = nil) throws(CertificateError) -> ArraySlice<UInt8> {
    guard case .primitive(let bytes) = content, identifier == type ?? identifier else {
      throw .malformed
    }
    return bytes
  }

  /// Returns a non-negative integer.
  func count() throws(CertificateError) -> Int {
    let bytes = try bytes()
    guard let first = bytes.first, first < 0x80, bytes.count <= 8 else { throw .malformed }
    return bytes.reduce(0) { $0 << 8 | Int($1) }
  }

  func objectIdentifier() throws(CertificateError) -> ASN1ObjectIdentifier {
    do { return try ASN1ObjectIdentifier(derEncoded: self) } catch { throw .malformed }
  }
}
