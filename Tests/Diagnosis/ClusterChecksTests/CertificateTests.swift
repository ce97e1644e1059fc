import ClusterChecks
import Crypto
import Foundation
import JSONDocument
import KubernetesCore
import Testing
import X509

/// Tables of the findings about served certificates.
struct CertificateTests {
  private static let now: Timestamp = Timestamp(milliseconds: 1_800_000_000_000)
  private static let ingress: String =
    "kind: Ingress, metadata: {name: web}, spec: {tls: [{secretName: tls, hosts: [a.example.com]}]}"
  private static let (late, urgent) = ("warning certificateExpiring", "harm certificateExpiring")
  private static let invalid: String = "harm certificateInvalid"

  /// Returns a certificate in PEM with that many days of lifetime, and that many left.
  private func pem(
    days: Double, left: Double, name: String = "*.example.com", issuer: String = "ca"
  ) throws -> String {
    let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
    let expiry = Date(timeIntervalSince1970: Double(Self.now.seconds) + left * 86_400)
    return try Certificate(
      version: .v3, serialNumber: .init(), publicKey: key.publicKey,
      notValidBefore: expiry - days * 86_400, notValidAfter: expiry,
      issuer: DistinguishedName { CommonName(issuer) },
      subject: DistinguishedName { CommonName(name) }, signatureAlgorithm: .ecdsaWithSHA256,
      extensions: Certificate.Extensions { SubjectAlternativeNames([.dnsName(name)]) },
      issuerPrivateKey: key
    ).serializeAsPEM().pemString + "\n"
  }

  private func secret(_ pem: String) -> String {
    """
    kind: Secret, type: Opaque, data: {tls.crt: '\(Base64.encode(pem.utf8))'},
      metadata: {name: tls, annotations: {cert-manager.io/certificate-name: web}}
    """
  }

  private func summary(_ findings: [Finding]) -> [String] {
    findings.map { "\($0.severity.rawValue) \($0.kind.rawValue)" }
  }

  private func summary(_ pem: String, others: [String] = []) throws -> [String] {
    summary(Checks.findings(in: try VerdictTests.state([Self.ingress, secret(pem)] + others)))
  }

  @Test(
    arguments: [
      (90, 90, nil), (90, 28, nil), (90, 20, late), (90, 8, late), (90, 6, urgent),
      (90, -0.001, invalid), (90, 90.001, nil), (90, 91, invalid),
      (45, 14, nil), (45, 11, late), (45, 3, urgent),
      (6.67, 6.67, nil), (6.67, 2.2, nil), (6.67, 1, late), (6.67, 0.5, urgent),
      (3_650, 29, nil), (3_650, 20, late), (0, 0, nil), (-5, 1, invalid),
    ] as [(Double, Double, String?)])
  func theThresholdsFollowTheLifetime(days: Double, left: Double, expected: String?) throws {
    #expect(try summary(pem(days: days, left: left)) == (expected.map { [$0] } ?? []))
  }

  @Test func aWrongHostOutranksANearExpiry() throws {
    let certificate = secret(try pem(days: 90, left: 10, name: "example.com"))
    #expect(
      Checks.findings(in: try VerdictTests.state([Self.ingress, certificate])).map(\.message) == [
        "its TLS Secret tls holds a certificate that is not valid for a.example.com"
      ])
  }

  @Test(
    arguments: [
      (["ca": [100]], nil), (["ca": [10]], late), (["ca": [-1]], invalid), (["other": [-1]], nil),
      (["ca": [-1, 100]], nil), (["ca": [100], "root": [3]], urgent),
    ] as [([String: [Double]], String?)])
  func theEarliestExpiryOfTheChainCounts(issuers: [String: [Double]], expected: String?) throws {
    // `ca` and `root` issue each other.
    let chain = try issuers.flatMap { name, days in
      try days.map {
        try pem(days: 900, left: $0, name: name, issuer: name == "ca" ? "root" : "ca")
      }
    }
    #expect(try summary(pem(days: 90, left: 60) + chain.joined()) == (expected.map { [$0] } ?? []))
  }

  @Test func malformedPEMIsInvalid() throws {
    let (whole, label) = (try pem(days: 90, left: 60), "CERTIFICATE-----\n")
    for text in ["a", String(whole.prefix(200)), "-----BEGIN \(label)MAA=\n-----END \(label)"] {
      #expect(try summary(text) == [Self.invalid])
    }
  }

  @Test(arguments: [(5, []), (-1, [late]), (30, [late])] as [(Int64, [String])])
  func aScheduledRenewalIsAwaited(inDays days: Int64, expected: [String]) throws {
    let source = """
      apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: web},
        status: {renewalTime: '\(Self.now.adding(seconds: days * 86_400).rfc3339())'}
      """
    let others = [source, VerdictTests.definition("Certificate", "cert-manager.io")]
    #expect(try summary(pem(days: 90, left: 20), others: others) == expected)
  }

  @Test(arguments: ["secrets", Subject.secretValues.resource])
  func aHiddenCertificateIsReportedAsNotChecked(resource: String) throws {
    let objects = [Self.ingress] + (resource == "secrets" ? [] : [secret("")])
    let state = try VerdictTests.state(objects, unreadable: [resource])
    #expect(summary(Checks.findings(in: state)) == ["warning unreadable"])
    let unused = try VerdictTests.state([secret("")], unreadable: [resource])
    #expect(Checks.findings(in: unused).isEmpty)
  }

  @Test func aKeyWithoutACertificateIsNotTakenForRedacted() throws {
    let keyOnly = "kind: Secret, metadata: {name: tls}, data: {tls.crt: '', tls.key: a2V5}"
    let state = try VerdictTests.state([Self.ingress, keyOnly])
    #expect(summary(Checks.findings(in: state)) == ["harm certificateInvalid"])
  }

  @Test func aChangeThatUsesAnExpiringCertificateOnlyWarns() throws {
    let certificate = secret(try pem(days: 90, left: 2))
    let found = try Checks.findings(
      from: VerdictTests.state([certificate]), to: VerdictTests.state([certificate, Self.ingress]))
    #expect(summary(found) == [Self.late])
    #expect(
      found.map(\.message) == [
        "the certificate in its TLS Secret tls expires at 2027-01-17T08:00:00Z; renew it"
      ])
  }

  @Test func aFollowerNeedsNoWriteToSeeTheExpiry() throws {
    let state = try VerdictTests.state([Self.ingress, secret(pem(days: 90, left: 30))])
    let checks = IncrementalChecks(state, namespace: nil)
    let found = [0, 10, 25, 31].map { (days: Int64) -> [Finding] in
      checks.apply([:], at: Self.now.adding(seconds: days * 86_400))
      checks.settle()
      return checks.findings
    }
    #expect(found.map(summary) == [[], [Self.late], [Self.urgent], [Self.invalid]])
    #expect(found[2].allSatisfy(checks.mayReturn))
  }
}
