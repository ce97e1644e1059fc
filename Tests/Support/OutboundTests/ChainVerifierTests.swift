import Crypto
import Foundation
import SwiftASN1
import Testing
import X509

@testable import Outbound

/// What people read when a webhook's certificate is wrong.
@Suite struct ChainVerifierTests {
  /// Good from second 1000 to second 2000.
  private static func certificate(_ names: [X509.GeneralName]) throws -> [UInt8] {
    let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
    let subject = try DistinguishedName { CommonName("hook") }
    let certificate = try Certificate(
      version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: key.publicKey,
      notValidBefore: Date(timeIntervalSince1970: 1000),
      notValidAfter: Date(timeIntervalSince1970: 2000), issuer: subject, subject: subject,
      signatureAlgorithm: .ecdsaWithSHA256,
      extensions: try Certificate.Extensions {
        if !names.isEmpty { SubjectAlternativeNames(names) }
      }, issuerPrivateKey: key)
    var serializer = DER.Serializer()
    try certificate.serialize(into: &serializer)
    return serializer.serializedBytes
  }

  private static func address(_ bytes: [UInt8]) -> X509.GeneralName {
    .ipAddress(ASN1OctetString(contentBytes: bytes[...]))
  }

  private static let unknown = "x509: certificate signed by unknown authority"

  static let cases: [(names: [X509.GeneralName], host: String?, now: Int64, text: String)] = [
    (
      [.dnsName("a.b.svc"), .dnsName("a.b")], "c.b.svc", 1500,
      "x509: certificate is valid for a.b.svc, a.b, not c.b.svc"
    ),
    ([.dnsName("a.b.svc")], "A.b.svc", 1500, unknown), ([.dnsName("a.b.svc")], nil, 1500, unknown),
    ([.dnsName("*.b.svc")], "a.b.svc", 1500, unknown),
    (
      [.dnsName("*.svc")], "a.b.svc", 1500, "x509: certificate is valid for *.svc, not a.b.svc"
    ),
    (
      [], "other", 1500,
      "x509: certificate is not valid for any names, but wanted to match other"
    ),
    ([], "hook", 1500, "x509: certificate relies on legacy Common Name field, use SANs instead"),
    ([.dnsName("a.b")], "a.b.", 1500, unknown),
    ([.dnsName("a.b.")], "a.b", 1500, "x509: certificate is valid for a.b., not a.b"),
    ([.dnsName("a*.b")], "ab.b", 1500, "x509: certificate is valid for a*.b, not ab.b"),
    ([.dnsName("\u{1B}[2J")], "a", 1500, "x509: certificate is valid for \\x1b[2J, not a"),
    (
      [.dnsName("a")], "10.0.0.1", 1500,
      "x509: cannot validate certificate for 10.0.0.1 because it doesn't contain any IP SANs"
    ),
    (
      [address([10, 0, 0, 2]), address([UInt8](repeating: 0, count: 15) + [1])], "10.0.0.1", 1500,
      "x509: certificate is valid for 10.0.0.2, ::1, not 10.0.0.1"
    ),
    ([address([10, 0, 0, 1])], "10.0.0.1", 1500, unknown),
    (
      (0..<100).map { .dnsName("a\($0)") }, "b", 1500,
      "x509: certificate is valid for 100 names, but none matched b"
    ),
    (
      [.dnsName("a")], "b", 2001,
      "x509: certificate has expired or is not yet valid: current time 1970-01-01T00:33:21Z is "
        + "after 1970-01-01T00:33:20Z"
    ),
    (
      [.dnsName("a")], "a", 999,
      "x509: certificate has expired or is not yet valid: current time 1970-01-01T00:16:39Z is "
        + "before 1970-01-01T00:16:40Z"
    ),
  ]

  @Test(arguments: cases)
  func itIsToldAsGoDoes(names: [X509.GeneralName], host: String?, now: Int64, text: String) throws {
    let certificate = try Self.certificate(names)
    let error = #expect(throws: Outbound.CertificateError.self) {
      try ChainVerifier.verify([certificate], name: host, anchors: CertificatePool(), now: now)
    }
    #expect(error?.description == text)
  }

  @Test func noChangedByteOfACertificateIsTrustedOrCrashes() throws {
    let original = try Self.certificate([.dnsName("a"), Self.address([10, 0, 0, 1])])
    var anchors = CertificatePool()
    anchors.add(try ParsedCertificate(der: original[...]))
    try ChainVerifier.verify([original], name: "a", anchors: anchors, now: 1500)
    for index in original.indices {
      for bits: UInt8 in [0x01, 0x20, 0x80] {
        var changed = original
        changed[index] ^= bits
        #expect(throws: Outbound.CertificateError.self) {
          try ChainVerifier.verify([changed], name: "a", anchors: anchors, now: 1500)
        }
      }
    }
  }
}
