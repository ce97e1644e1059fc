import Foundation
import KubernetesCore
import SwiftASN1
import X509

/// The names of a leaf certificate, and the period in which its chain is valid. Pure.
struct CertificateValidity {
  private static let day: Int64 = 86_400

  /// The leaf's DNS names, in lower case.
  let names: Set<String>
  /// The latest `notBefore` of the chain.
  let start: Timestamp
  /// The earliest `notAfter` of the chain.
  let expiry: Timestamp
  /// Whether an issuer expires before the leaf.
  let isLimitedByIssuer: Bool
  /// The leaf's lifetime in seconds, from which the times of its renewals follow.
  private let lifetime: Int64

  /// The time from which a renewal is late. ACME clients and cert-manager renew with a third of the
  /// lifetime left, or 30 days before expiry.
  var renewalLate: Timestamp { expiry.adding(seconds: -min(lifetime / 4, 21 * Self.day)) }
  /// The time from which an outage is near.
  var renewalUrgent: Timestamp { expiry.adding(seconds: -min(lifetime / 12, 7 * Self.day)) }

  /// Returns nil unless the first certificate of the PEM text can be parsed.
  ///
  /// Certificates that are no issuers of the leaf are ignored. Of several with one subject, the
  /// last to expire counts.
  init?(pem: [UInt8]) {
    let text = String(decoding: pem, as: UTF8.self)
    let documents = ((try? PEMDocument.parseMultiple(pemString: text)) ?? []).filter {
      $0.discriminator == "CERTIFICATE"
    }
    guard let first = documents.first, let leaf = try? Certificate(pemDocument: first) else {
      return nil
    }
    let others = documents.dropFirst().compactMap { try? Certificate(pemDocument: $0) }
    var issuers = Dictionary(others.map { ($0.subject, $0) }) {
      $0.notValidAfter < $1.notValidAfter ? $1 : $0
    }
    var (last, start, expiry) = (leaf, leaf.notValidBefore, leaf.notValidAfter)
    while last.issuer != last.subject, let issuer = issuers.removeValue(forKey: last.issuer) {
      (start, expiry) = (max(start, issuer.notValidBefore), min(expiry, issuer.notValidAfter))
      last = issuer
    }
    (self.start, self.expiry) = (Self.timestamp(start), Self.timestamp(expiry))
    isLimitedByIssuer = expiry < leaf.notValidAfter
    lifetime = max(0, Int64(leaf.notValidAfter.timeIntervalSince(leaf.notValidBefore)))
    let alternatives = (try? leaf.extensions.subjectAlternativeNames).map(Array.init) ?? []
    names = Set(
      alternatives.compactMap { name in
        if case .dnsName(let text) = name { text.lowercased() } else { nil }
      })
  }

  func covers(_ host: String) -> Bool {
    names.contains(host) || names.contains("*" + host.drop { $0 != "." })
  }

  /// X.509 years have four digits, so the conversion cannot overflow.
  private static func timestamp(_ date: Date) -> Timestamp {
    Timestamp(milliseconds: Int64(date.timeIntervalSince1970) * 1_000)
  }
}
