/// The host name or IP address that a server's certificate must have among its alternative names.
/// Pure.
struct ServerName {
  /// A message lists fewer names than this.
  private static let listLimit: Int = 100
  private static let dot: UInt8 = UInt8(ascii: ".")

  let text: String

  func verify(_ certificate: ParsedCertificate) throws(CertificateError) {
    let address = AddressBytes.parse(text)
    let offered = (certificate.extensions.names ?? []).filter {
      $0.kind == (address == nil ? .dns : .address)
    }
    let isValid = offered.contains { name in
      address.map { $0 == AddressBytes.unmapped(name.bytes) } ?? matches(pattern: name.bytes)
    }
    guard !isValid else { return }
    let host = String(escaping: text.utf8)
    if certificate.extensions.names == nil, matches(pattern: certificate.commonName) {
      throw CertificateError("certificate relies on legacy Common Name field, use SANs instead")
    }
    switch offered.count {
    case 0 where address != nil:
      throw CertificateError(
        "cannot validate certificate for \(host) because it doesn't contain any IP SANs")
    case 0:
      throw CertificateError("certificate is not valid for any names, but wanted to match \(host)")
    case Self.listLimit...:
      let kind = address == nil ? "names" : "IP SANs"
      throw CertificateError(
        "certificate is valid for \(offered.count) \(kind), but none matched \(host)")
    default:
      let list = offered.map(\.description).joined(separator: ", ")
      throw CertificateError("certificate is valid for \(list), not \(host)")
    }
  }

  /// A wildcard stands for exactly the first label. Names that are not well-formed must be equal.
  func matches(pattern: some Sequence<UInt8>) -> Bool {
    let (name, pattern) = (text.utf8.asciiLowercased, pattern.asciiLowercased)
    let wanted = Self.labels(name.last == Self.dot ? name.dropLast() : name[...])
    let offered = Self.labels(pattern[...])
    let skipped = offered.count > 1 && offered[0] == [UInt8(ascii: "*")] ? 1 : 0
    guard (wanted + offered.dropFirst(skipped)).allSatisfy(Self.isWellFormed) else {
      return name == pattern && !name.isEmpty && name != [Self.dot]
    }
    return wanted.dropFirst(skipped) == offered.dropFirst(skipped)
  }

  private static func labels(_ name: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
    name.split(separator: dot, omittingEmptySubsequences: false)
  }

  private static func isWellFormed(_ label: ArraySlice<UInt8>) -> Bool {
    let (hyphen, underscore) = (UInt8(ascii: "-"), UInt8(ascii: "_"))
    return label.first ?? hyphen != hyphen
      && label.allSatisfy {
        (0x61...0x7A).contains($0) || (0x30...0x39).contains($0) || $0 == hyphen || $0 == underscore
      }
  }
}
