import ChildProcesses
import Crypto
import Foundation
import X509

/// A folder of keys and certificates (PEM, P-256): makes what is missing or outdated, keeps the
/// rest.
struct KeyFolder {
  var path: String
  var now: Date
  /// The lifetime of leaf certificates.
  var lifetimeSeconds: Int = RenewalPolicy.defaultLifetimeSeconds

  struct Authority {
    var certificate: Certificate
    var key: Certificate.PrivateKey
    var certificatePath: String
  }

  /// The authority `NAME.crt`, `NAME.key`; made if both are missing.
  ///
  /// - Throws: `HomeError` if one is missing or damaged: a new one would lock out everything that
  ///   trusts the old.
  func authority(_ name: String, commonName: String) throws -> Authority {
    let files = files(name)
    let profile = CertificateProfile(commonName: commonName, isAuthority: true)
    let key: Certificate.PrivateKey
    if try AtomicFile.read(files.certificate) != nil {
      let existing = try readAuthority(name)
      if profile.matches(existing.certificate) { return try renewAuthority(name).authority }
      key = existing.key
    } else if try AtomicFile.read(files.key) != nil {
      key = try readAuthorityKey(name)
    } else {
      key = try newKey(at: files.key)
    }
    let certificate = try profile.certificate(
      for: key, issuer: nil, now: now, lifetimeSeconds: RenewalPolicy.authorityLifetimeSeconds)
    try write(certificate, to: files.certificate)
    return Authority(certificate: certificate, key: key, certificatePath: files.certificate)
  }

  /// Reads an existing CA and extends it if it is due. The key and subject stay the same, so copies
  /// of the previous certificate verify new leaves until those copies expire.
  func renewAuthority(_ name: String) throws -> (authority: Authority, isRenewed: Bool) {
    var authority = try readAuthority(name)
    let current = authority.certificate
    guard
      let validity = RenewalPolicy.authorityValidity(
        notBefore: current.notValidBefore, notAfter: current.notValidAfter, now: now)
    else { return (authority, false) }
    let renewed = try reissue(current, at: authority.certificatePath, by: authority, for: validity)
    authority.certificate = renewed
    return (authority, true)
  }

  /// The certificate `NAME.crt` with `NAME.key`; made where they are missing, damaged, outdated or
  /// say something else than `profile`.
  func credential(_ name: String, _ profile: CertificateProfile, by authority: Authority) throws
    -> Credential
  {
    let files = files(name)
    if let certificate = try readLeaf(files, by: authority), profile.matches(certificate) {
      try protect(files.key)
      do {
        _ = try extend(
          certificate, at: files.certificate, by: authority, lifetimeSeconds: lifetimeSeconds)
      } catch _ where certificate.notValidBefore <= now && now < certificate.notValidAfter {
        // A full disk does not keep a server from starting. Renewal retries and reports the error.
      }
    } else {
      try issue(files, profile, by: authority)
    }
    return files
  }

  /// Extends a leaf that is due. Uses `profile` only to replace a missing or corrupt one.
  ///
  /// - Returns: Whether the certificate was written.
  func renew(_ name: String, _ profile: CertificateProfile, by authority: Authority) throws -> Bool {
    let files = files(name)
    guard let certificate = try readLeaf(files, by: authority) else {
      try issue(files, profile, by: authority)
      return true
    }
    return try extend(
      certificate, at: files.certificate, by: authority, lifetimeSeconds: lifetimeSeconds) != nil
  }

  private func files(_ name: String) -> Credential {
    Credential(certificate: "\(path)/\(name).crt", key: "\(path)/\(name).key")
  }

  private func authorityError(_ file: String, _ cause: String) -> HomeError {
    HomeError(
      path: file,
      message: "\(cause); restore it, or stop the cluster and delete the directory \(path) to "
        + "regenerate all keys")
  }

  private func readAuthorityKey(_ name: String) throws -> Certificate.PrivateKey {
    let file = files(name).key
    guard let text = try AtomicFile.read(file) else { throw authorityError(file, "is missing") }
    guard let key = try? P256.Signing.PrivateKey(pemRepresentation: text) else {
      throw authorityError(file, "is corrupt")
    }
    return Certificate.PrivateKey(key)
  }

  func readAuthority(_ name: String) throws -> Authority {
    let key = try readAuthorityKey(name)
    let file = files(name).certificate
    guard let text = try AtomicFile.read(file) else { throw authorityError(file, "is missing") }
    guard let certificate = try? Certificate(pemEncoded: text),
      certificate.publicKey == key.publicKey
    else { throw authorityError(file, "is corrupt or does not match \(name).key") }
    return Authority(certificate: certificate, key: key, certificatePath: file)
  }

  /// Returns nil unless the certificate matches its key and is signed by `authority`.
  private func readLeaf(_ files: Credential, by authority: Authority) throws -> Certificate? {
    guard let certificateText = try AtomicFile.read(files.certificate, lossy: true),
      let certificate = try? Certificate(pemEncoded: certificateText),
      let keyText = try AtomicFile.read(files.key, lossy: true),
      let key = try? P256.Signing.PrivateKey(pemRepresentation: keyText),
      certificate.publicKey == Certificate.PrivateKey(key).publicKey,
      certificate.issuer == authority.certificate.subject,
      authority.certificate.publicKey.isValidSignature(certificate.signature, for: certificate)
    else { return nil }
    return certificate
  }

  private func issue(_ files: Credential, _ profile: CertificateProfile, by authority: Authority)
    throws
  {
    // A crash between the two leaves a pair that doesn't match, which the next run replaces.
    let key = try newKey(at: files.key)
    let certificate = try profile.certificate(
      for: key, issuer: (authority.certificate, authority.key), now: now,
      lifetimeSeconds: lifetimeSeconds)
    try write(certificate, to: files.certificate)
  }

  /// Reissues `certificate` with a new validity period if it is due; returns nil otherwise.
  ///
  /// The key is kept, so a renewal is one rename and no reader sees a mismatched pair.
  private func extend(
    _ certificate: Certificate, at file: String, by authority: Authority, lifetimeSeconds: Int
  ) throws -> Certificate? {
    guard
      RenewalPolicy.isDue(
        notBefore: certificate.notValidBefore, notAfter: certificate.notValidAfter,
        lifetimeSeconds: lifetimeSeconds, now: now)
    else { return nil }
    let start = now.addingTimeInterval(-TimeInterval(RenewalPolicy.backdateSeconds))
    let end = now.addingTimeInterval(TimeInterval(lifetimeSeconds))
    return try reissue(certificate, at: file, by: authority, for: start...end)
  }

  private func reissue(
    _ certificate: Certificate, at file: String, by authority: Authority,
    for validity: ClosedRange<Date>
  ) throws -> Certificate {
    let renewed = try Certificate(
      version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: certificate.publicKey,
      notValidBefore: validity.lowerBound, notValidAfter: validity.upperBound,
      issuer: authority.certificate.subject, subject: certificate.subject,
      signatureAlgorithm: .ecdsaWithSHA256, extensions: certificate.extensions,
      issuerPrivateKey: authority.key)
    try write(renewed, to: file)
    return renewed
  }

  private func newKey(at keyPath: String) throws -> Certificate.PrivateKey {
    let key = P256.Signing.PrivateKey()
    try AtomicFile.write(key.pemRepresentation + "\n", to: keyPath, mode: 0o600)
    return Certificate.PrivateKey(key)
  }

  private func write(_ certificate: Certificate, to path: String) throws {
    try AtomicFile.write(
      try certificate.serializeAsPEM().pemString + "\n", to: path, mode: 0o644)
  }

  /// Takes back rights that somebody gave to others.
  private func protect(_ path: String) throws {
    guard chmod(path, 0o600) == 0 else { throw AtomicFile.failure(path, "cannot set the file mode") }
  }
}

/// Where a certificate and its private key are, both PEM.
public struct Credential: Sendable, Hashable {
  public var certificate: String
  public var key: String

  public init(certificate: String, key: String) {
    self.certificate = certificate
    self.key = key
  }
}
