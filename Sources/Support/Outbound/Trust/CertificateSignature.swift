import Crypto
import CryptoExtras
import SwiftASN1

/// An issuer's signature, with the bytes that it covers. Pure.
struct CertificateSignature: Sendable {
  private enum Hash: Int {
    case sha256 = 32
    case sha384 = 48
    case sha512 = 64

    func digest(of bytes: ArraySlice<UInt8>) -> any Digest {
      switch self {
      case .sha256: SHA256.hash(data: bytes)
      case .sha384: SHA384.hash(data: bytes)
      case .sha512: SHA512.hash(data: bytes)
      }
    }
  }

  private enum Algorithm {
    case rsa(Hash, _RSA.Signing.Padding)
    case ecdsa(Hash)
    case ed25519
    case insecure(String)
    case unknown
  }

  private static let algorithms: [ASN1ObjectIdentifier: Algorithm] = [
    [1, 2, 840, 113549, 1, 1, 4]: .insecure("MD5-RSA"),
    [1, 2, 840, 113549, 1, 1, 5]: .insecure("SHA1-RSA"),
    [1, 2, 840, 10045, 4, 1]: .insecure("ECDSA-SHA1"),
    [1, 2, 840, 113549, 1, 1, 11]: .rsa(.sha256, .insecurePKCS1v1_5),
    [1, 2, 840, 113549, 1, 1, 12]: .rsa(.sha384, .insecurePKCS1v1_5),
    [1, 2, 840, 113549, 1, 1, 13]: .rsa(.sha512, .insecurePKCS1v1_5),
    [1, 2, 840, 10045, 4, 3, 2]: .ecdsa(.sha256),
    [1, 2, 840, 10045, 4, 3, 3]: .ecdsa(.sha384),
    [1, 2, 840, 10045, 4, 3, 4]: .ecdsa(.sha512),
    [1, 3, 101, 112]: .ed25519,
  ]
  private static let pssHashes: [ASN1ObjectIdentifier: Hash] = [
    [2, 16, 840, 1, 101, 3, 4, 2, 1]: .sha256, [2, 16, 840, 1, 101, 3, 4, 2, 2]: .sha384,
    [2, 16, 840, 1, 101, 3, 4, 2, 3]: .sha512,
  ]

  private let algorithm: Algorithm
  private let signed: ArraySlice<UInt8>
  private let value: ArraySlice<UInt8>

  init(algorithm node: ASN1Node, signed: ArraySlice<UInt8>, value: ArraySlice<UInt8>)
    throws(CertificateError)
  {
    let fields = try node.children(minimum: 1)
    let id = try fields[0].objectIdentifier()
    let isPSS = id == [1, 2, 840, 113549, 1, 1, 10] && fields.count > 1
    algorithm = (isPSS ? try? Self.pss(fields[1]) : Self.algorithms[id]) ?? .unknown
    (self.signed, self.value) = (signed, value)
  }

  /// Go requires the salt to be as long as the digest. Verification assumes the same hash for the
  /// mask, so it fails with any other.
  private static func pss(_ parameters: ASN1Node) throws(CertificateError) -> Algorithm {
    let fields = try parameters.children(minimum: 3)
    let id = try fields[0].children(minimum: 1)[0].children(minimum: 1)[0].objectIdentifier()
    guard let hash = pssHashes[id], try fields[2].children(minimum: 1)[0].count() == hash.rawValue
    else { return .unknown }
    return .rsa(hash, .PSS)
  }

  /// Verifies the signature with a SubjectPublicKeyInfo.
  func verify(with key: ArraySlice<UInt8>) throws(CertificateError) {
    let isValid: Bool?
    switch algorithm {
    case .insecure(let name):
      throw CertificateError("cannot verify signature: insecure algorithm \(name)")
    case .unknown: throw CertificateError("cannot verify signature: algorithm unimplemented")
    case .rsa(let hash, let padding):
      isValid = try? _RSA.Signing.PublicKey(unsafeDERRepresentation: key).isValidSignature(
        .init(rawRepresentation: value), for: hash.digest(of: signed), padding: padding)
    case .ecdsa(let hash): isValid = try? isValidECDSA(hash.digest(of: signed), key: key)
    case .ed25519:
      let fields = try ASN1Node(der: key).children(minimum: 2)
      let raw = try fields[1].bytes(.bitString).dropFirst()
      let isEd25519 = try fields[0].children(minimum: 1)[0].objectIdentifier() == [1, 3, 101, 112]
      isValid =
        try? isEd25519
        && Curve25519.Signing.PublicKey(rawRepresentation: raw).isValidSignature(value, for: signed)
    }
    guard isValid == true else { throw CertificateError("signature verification failure") }
  }

  private func isValidECDSA(_ digest: some Digest, key: ArraySlice<UInt8>) throws -> Bool {
    let fields = try ASN1Node(der: key).children(minimum: 2)
    let point = try fields[1].bytes(.bitString).dropFirst()
    switch try fields[0].children(minimum: 2)[1].objectIdentifier() {
    case [1, 2, 840, 10045, 3, 1, 7]:
      return try P256.Signing.PublicKey(x963Representation: point)
        .isValidSignature(.init(derRepresentation: value), for: digest)
    case [1, 3, 132, 0, 34]:
      return try P384.Signing.PublicKey(x963Representation: point)
        .isValidSignature(.init(derRepresentation: value), for: digest)
    case [1, 3, 132, 0, 35]:
      return try P521.Signing.PublicKey(x963Representation: point)
        .isValidSignature(.init(derRepresentation: value), for: digest)
    default: return false
    }
  }
}
