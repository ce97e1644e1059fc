import Crypto
import CryptoExtras
import Foundation
import JSONDocument
import KubernetesCore

/// A key of service account tokens: RSA, which every provider of OpenID Connect has to have, or P-256.
struct TokenKey: Sendable {
  private enum Pair {
    case rsa(_RSA.Signing.PublicKey, _RSA.Signing.PrivateKey?)
    case ecdsa(P256.Signing.PublicKey, P256.Signing.PrivateKey?)
  }

  /// What tokens name it by.
  let id: String
  private let pair: Pair

  /// - Parameter pem: one key, private or public.
  /// - Throws: where it is no key of a kind that is known here.
  init(pem: String) throws {
    let isPublic = pem.hasPrefix("-----BEGIN PUBLIC KEY")
    if isPublic, let key = try? P256.Signing.PublicKey(pemRepresentation: pem) {
      pair = .ecdsa(key, nil)
    } else if isPublic {
      pair = .rsa(try _RSA.Signing.PublicKey(pemRepresentation: pem), nil)
    } else if let key = try? P256.Signing.PrivateKey(pemRepresentation: pem) {
      pair = .ecdsa(key.publicKey, key)
    } else {
      let key = try _RSA.Signing.PrivateKey(pemRepresentation: pem)
      pair = .rsa(key.publicKey, key)
    }
    let publicBytes =
      switch pair {
      case .rsa(let key, _): key.derRepresentation
      case .ecdsa(let key, _): key.derRepresentation
      }
    id = Base64URL.encode(SHA256.hash(data: publicBytes))
  }

  /// The name of what it signs with (RFC 7518).
  var algorithm: String {
    switch pair {
    case .rsa: "RS256"
    case .ecdsa: "ES256"
    }
  }

  var isPrivate: Bool {
    switch pair {
    case .rsa(_, let key): key != nil
    case .ecdsa(_, let key): key != nil
    }
  }

  /// - Throws: also where only the public half is known.
  func signature(for bytes: Data) throws -> Data {
    switch pair {
    case .rsa(_, let key?):
      return try key.signature(for: bytes, padding: .insecurePKCS1v1_5).rawRepresentation
    case .ecdsa(_, let key?): return try key.signature(for: bytes).rawRepresentation
    case .rsa(_, nil), .ecdsa(_, nil):
      throw APIServerError.configuration("signing requires a private key")
    }
  }

  func isValid(_ signature: Data, for bytes: Data) -> Bool {
    switch pair {
    case .rsa(let key, _):
      return key.isValidSignature(
        .init(rawRepresentation: signature), for: bytes, padding: .insecurePKCS1v1_5)
    case .ecdsa(let key, _):
      guard let signature = try? P256.Signing.ECDSASignature(rawRepresentation: signature) else {
        return false
      }
      return key.isValidSignature(signature, for: bytes)
    }
  }

  /// The public half as a JSON Web Key (RFC 7517).
  var webKey: JSONValue {
    var result: JSONValue = ["use": "sig"]
    var numbers: [(name: String, bytes: Data)] = []
    switch pair {
    case .rsa(let key, _):
      result["kty"] = "RSA"
      if let parts = try? key.getKeyPrimitives() {
        numbers = [("n", parts.modulus), ("e", parts.publicExponent)]
      }
    case .ecdsa(let key, _):
      result["kty"] = "EC"
      result["crv"] = "P-256"
      let point = key.rawRepresentation
      numbers = [("x", point.prefix(32)), ("y", point.suffix(32))]
    }
    result["kid"] = .string(id)
    result["alg"] = .string(algorithm)
    for number in numbers { result[number.name] = .string(Base64URL.encode(number.bytes)) }
    return result
  }
}
