import Foundation
import NIOSSL
import SwiftASN1
import X509

/// A CA bundle with an intermediate or a serving certificate whose issuer is not in the bundle.
///
/// Go trusts every certificate of a bundle, and BoringSSL only chains that end in a root. envtest
/// puts the webhook's own certificate in `caBundle`. The TLS handler still checks the server name.
struct TrustAnchors: Sendable {
  private let anchors: CertificateStore
  private let members: Set<Certificate>

  /// Nil if BoringSSL can verify with this bundle, or must report it as invalid.
  init?(pem: [UInt8]) {
    guard
      let certificates = try? NIOSSLCertificate.fromPEMBytes(pem).map(Self.parse)
    else { return nil }
    let subjects = Set(certificates.map(\.subject))
    guard certificates.contains(where: { !subjects.contains($0.issuer) }) else { return nil }
    anchors = CertificateStore(certificates)
    members = Set(certificates)
  }

  /// Whether a server's chain, leaf first, leads to an anchor.
  func trusts(_ chain: [NIOSSLCertificate]) async -> Bool {
    guard let certificates = try? chain.map(Self.parse), let leaf = certificates.first else {
      return false
    }
    // RFC5280Policy accepts a chain of one certificate only if that is a CA.
    if members.contains(leaf) {
      let now = Date()
      return leaf.notValidBefore <= now && now <= leaf.notValidAfter
        && ServerUsagePolicy.allows(leaf)
    }
    var verifier = Verifier(rootCertificates: anchors) {
      RFC5280Policy()
      ServerUsagePolicy()
    }
    let intermediates = CertificateStore(certificates.dropFirst())
    guard case .validCertificate = await verifier.validate(leaf: leaf, intermediates: intermediates)
    else { return false }
    return true
  }

  private static func parse(_ certificate: NIOSSLCertificate) throws -> Certificate {
    try Certificate(derEncoded: certificate.toDERBytes())
  }
}

/// Rejects a chain whose extended key usage excludes TLS servers.
private struct ServerUsagePolicy: VerifierPolicy {
  let verifyingCriticalExtensions: [ASN1ObjectIdentifier] = [
    .X509ExtensionID.extendedKeyUsage, .X509ExtensionID.subjectAlternativeName,
  ]

  func chainMeetsPolicyRequirements(chain: UnverifiedCertificateChain) -> PolicyEvaluationResult {
    chain.allSatisfy(Self.allows) ? .meetsPolicy : .failsToMeetPolicy(reason: "not for TLS servers")
  }

  static func allows(_ certificate: Certificate) -> Bool {
    do {
      let usages = try certificate.extensions.extendedKeyUsage
      return usages?.contains { $0 == .serverAuth || $0 == .any } ?? true
    } catch {
      return false
    }
  }
}
