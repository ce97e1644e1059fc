import Foundation

/// A set of certificates, by subject. As a trust anchor, each counts: a root, an intermediate or a
/// server's own. Pure.
struct CertificatePool: Sendable {
  private var bySubject: [ArraySlice<UInt8>: [ParsedCertificate]] = [:]
  private var members: Set<ArraySlice<UInt8>> = []

  var isEmpty: Bool { members.isEmpty }

  func contains(_ certificate: ParsedCertificate) -> Bool { members.contains(certificate.der) }

  mutating func add(_ certificate: ParsedCertificate) {
    guard members.insert(certificate.der).inserted else { return }
    bySubject[certificate.subject, default: []].append(certificate)
  }

  /// Adds the certificates of a bundle. As in Go, other blocks and malformed ones are skipped.
  mutating func add(pem: [UInt8]) {
    for der in PEMBlocks.certificates(in: pem) where !members.contains(der[...]) {
      if let certificate = try? ParsedCertificate(der: der[...]) { add(certificate) }
    }
  }

  /// Returns the certificates with the name of the issuer, those with its key identifier first.
  func candidateIssuers(of certificate: ParsedCertificate) -> [ParsedCertificate] {
    let named = bySubject[certificate.issuer] ?? []
    let id = certificate.extensions.authorityKeyID
    return named.filter { $0.extensions.subjectKeyID == id }
      + named.filter { $0.extensions.subjectKeyID != id }
  }
}
