import Crypto
import CryptoExtras
import JSONDocument
import KubernetesCore

/// A public signing key of an issuer (RFC 7517).
struct JSONWebKey: Sendable {
  /// The asymmetric algorithms that kube-apiserver accepts (RFC 7518).
  enum Algorithm: String, Sendable, CaseIterable {
    case rs256 = "RS256"
    case rs384 = "RS384"
    case rs512 = "RS512"
    case ps256 = "PS256"
    case ps384 = "PS384"
    case ps512 = "PS512"
    case es256 = "ES256"
    case es384 = "ES384"
    case es512 = "ES512"
  }

  private enum Key {
    case rsa(_RSA.Signing.PublicKey)
    case p256(P256.Signing.PublicKey)
    case p384(P384.Signing.PublicKey)
    case p521(P521.Signing.PublicKey)
  }

  let id: String
  private let key: Key

  /// Nil for an encryption key, an unsupported type, or RSA with fewer than 2048 bits.
  init?(_ value: JSONValue) {
    func number(_ name: String) -> [UInt8] {
      value[name]?.stringValue.flatMap(Base64URL.decode) ?? []
    }
    guard value["use"]?.stringValue ?? "sig" == "sig" else { return nil }
    id = value["kid"]?.stringValue ?? ""
    let point = number("x") + number("y")
    do {
      switch (value["kty"]?.stringValue, value["crv"]?.stringValue) {
      case ("RSA", _):
        let (modulus, exponent) = (number("n"), number("e"))
        guard !modulus.isEmpty, !exponent.isEmpty else { return nil }
        let rsa = try _RSA.Signing.PublicKey(n: modulus, e: exponent)
        guard rsa.keySizeInBits >= 2048 else { return nil }
        key = .rsa(rsa)
      case ("EC", "P-256"): key = .p256(try .init(rawRepresentation: point))
      case ("EC", "P-384"): key = .p384(try .init(rawRepresentation: point))
      case ("EC", "P-521"): key = .p521(try .init(rawRepresentation: point))
      default: return nil
      }
    } catch {
      return nil
    }
  }

  /// False also if the algorithm is not one for this type of key.
  func isValid(_ signature: [UInt8], for bytes: [UInt8], _ algorithm: Algorithm) -> Bool {
    switch (key, algorithm) {
    case (.rsa(let key), _):
      func verify(_ digest: some Digest, _ padding: _RSA.Signing.Padding) -> Bool {
        key.isValidSignature(.init(rawRepresentation: signature), for: digest, padding: padding)
      }
      return switch algorithm {
      case .rs256: verify(SHA256.hash(data: bytes), .insecurePKCS1v1_5)
      case .rs384: verify(SHA384.hash(data: bytes), .insecurePKCS1v1_5)
      case .rs512: verify(SHA512.hash(data: bytes), .insecurePKCS1v1_5)
      case .ps256: verify(SHA256.hash(data: bytes), .PSS)
      case .ps384: verify(SHA384.hash(data: bytes), .PSS)
      case .ps512: verify(SHA512.hash(data: bytes), .PSS)
      case .es256, .es384, .es512: false
      }
    case (.p256(let key), .es256):
      return (try? key.isValidSignature(.init(rawRepresentation: signature), for: bytes)) ?? false
    case (.p384(let key), .es384):
      return (try? key.isValidSignature(.init(rawRepresentation: signature), for: bytes)) ?? false
    case (.p521(let key), .es512):
      return (try? key.isValidSignature(.init(rawRepresentation: signature), for: bytes)) ?? false
    default: return false
    }
  }
}
