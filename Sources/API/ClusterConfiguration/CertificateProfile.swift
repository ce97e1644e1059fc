import Foundation
import KubernetesCore
import SwiftASN1
import X509

/// What a certificate is to say, whoever's key it ends up with.
struct CertificateProfile: Hashable {
  var commonName: String
  var organization: String?
  var organizationalUnit: String?
  /// IP addresses and DNS names.
  var hosts: [String] = []
  var isServer = false
  var isClient = false
  /// Signs others instead.
  var isAuthority = false

  func subject() throws -> DistinguishedName {
    try DistinguishedName {
      if let organization { OrganizationName(organization) }
      if let organizationalUnit { OrganizationalUnitName(organizationalUnit) }
      CommonName(commonName)
    }
  }

  var alternativeNames: [GeneralName] {
    var seen: Set<String> = []
    return hosts.filter { seen.insert($0).inserted }.map { host in
      if let address = IPAddress(host) {
        .ipAddress(ASN1OctetString(contentBytes: address.bytes[...]))
      } else {
        .dnsName(host)
      }
    }
  }

  /// A certificate for `key`, signed by `issuer`; self-signed with `issuer` nil.
  func certificate(
    for key: Certificate.PrivateKey,
    issuer: (certificate: Certificate, key: Certificate.PrivateKey)?, now: Date,
    lifetimeSeconds: Int
  ) throws -> Certificate {
    try certificate(
      for: key.publicKey, issuer: issuer?.certificate, signingKey: issuer?.key ?? key, now: now,
      lifetimeSeconds: lifetimeSeconds)
  }

  /// Certifies a public key whose private key may be on another host.
  func certificate(
    for publicKey: Certificate.PublicKey, issuer: Certificate?, signingKey: Certificate.PrivateKey,
    now: Date, lifetimeSeconds: Int
  ) throws -> Certificate {
    let subject = try subject()
    let names = alternativeNames
    let usages: [ExtendedKeyUsage.Usage] =
      (isServer ? [.serverAuth] : []) + (isClient ? [.clientAuth] : [])
    let issuerIdentifier = SubjectKeyIdentifier(hash: signingKey.publicKey)
    let extensions = try Certificate.Extensions {
      if isAuthority {
        Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
        Critical(KeyUsage(digitalSignature: true, keyCertSign: true, cRLSign: true))
      } else {
        Critical(BasicConstraints.notCertificateAuthority)
        Critical(KeyUsage(digitalSignature: true))
        try ExtendedKeyUsage(usages)
      }
      SubjectKeyIdentifier(hash: publicKey)
      AuthorityKeyIdentifier(keyIdentifier: issuerIdentifier.keyIdentifier)
      if !names.isEmpty {
        SubjectAlternativeNames(names)
      }
    }
    return try Certificate(
      version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: publicKey,
      // Clocks of machines differ a little.
      notValidBefore: now.addingTimeInterval(-TimeInterval(RenewalPolicy.backdateSeconds)),
      notValidAfter: now.addingTimeInterval(TimeInterval(lifetimeSeconds)),
      issuer: issuer?.subject ?? subject, subject: subject,
      signatureAlgorithm: .ecdsaWithSHA256, extensions: extensions,
      issuerPrivateKey: signingKey)
  }

  /// Whether `certificate` has this subject and these alternative names.
  func matches(_ certificate: Certificate) -> Bool {
    guard let subject = try? subject(), certificate.subject == subject else { return false }
    let present = (try? certificate.extensions.subjectAlternativeNames).flatMap { $0 }
    return Set(present ?? SubjectAlternativeNames()) == Set(alternativeNames)
  }
}
