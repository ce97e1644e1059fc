/// The reason that a certificate is not trusted, in the words of Go's `crypto/x509`, which users
/// search for.
struct CertificateError: Error, Equatable, CustomStringConvertible {
  let description: String

  init(_ reason: String) { description = "x509: " + reason }

  static let malformed: CertificateError = CertificateError("malformed certificate")
}

extension String {
  /// Decodes text that a server sent, for a message. Other than printable ASCII becomes `\xHH`.
  init(escaping bytes: some Sequence<UInt8>) {
    self = bytes.map { byte in
      guard !(0x20...0x7E).contains(byte) else { return String(Unicode.Scalar(byte)) }
      return (byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16)
    }.joined()
  }
}
