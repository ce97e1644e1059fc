import JSONDocument
import KubernetesCore

/// The reason why an issuer's token is rejected.
struct JWTError: Error, Sendable, Equatable, CustomStringConvertible {
  var description: String
  /// Whether the token might verify with keys that the server has not fetched yet.
  var needsKeys: Bool = false

  init(_ description: String, needsKeys: Bool = false) {
    self.description = description
    self.needsKeys = needsKeys
  }

  /// Formats an untrusted value for a message.
  static func shown(_ value: JSONValue?) -> String {
    String(decoding: (value ?? .null).serialized().prefix(200), as: UTF8.self)
  }
}

/// A JWT in compact serialization (RFC 7519), whose signature is not verified yet.
struct JSONWebToken: Sendable {
  let claims: JSONValue
  private let parts: [Substring.UTF8View]

  /// Nil if the text is not three parts with a JSON object in the middle.
  init?(_ text: String) {
    parts = text[...].utf8.split(
      separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
    guard parts.count == 3, let claims = Self.object(parts[1]) else { return nil }
    self.claims = claims
  }

  var issuer: String {
    let issuer = claims["iss"]?.stringValue ?? ""
    // Google documents both spellings for its tokens.
    return issuer == "accounts.google.com" ? "https://accounts.google.com" : issuer
  }

  /// Checks the signature. Keys and key URLs in the token's header are ignored.
  func verify(with keys: [JSONWebKey]) throws(JWTError) {
    guard let header = Self.object(parts[0]) else { throw JWTError("the header is malformed") }
    guard let algorithm = header["alg"]?.stringValue.flatMap(JSONWebKey.Algorithm.init) else {
      throw JWTError(
        "unsupported signing algorithm \(JWTError.shown(header["alg"])); use one of "
          + JSONWebKey.Algorithm.allCases.map(\.rawValue).joined(separator: ", "))
    }
    guard header["crit"] == nil else {
      throw JWTError("critical header extensions are unsupported")
    }
    guard let signature = Self.decode(parts[2]), !signature.isEmpty else {
      throw JWTError("the signature is malformed")
    }
    let signed = Array(parts[0]) + [UInt8(ascii: ".")] + Array(parts[1])
    let id = header["kid"]?.stringValue ?? ""
    let isValid = keys.contains {
      (id.isEmpty || $0.id.isExactly(id)) && $0.isValid(signature, for: signed, algorithm)
    }
    guard isValid else {
      throw JWTError("no key of the issuer verifies the signature", needsKeys: true)
    }
  }

  private static func decode(_ part: Substring.UTF8View) -> [UInt8]? {
    Base64URL.decode(String(decoding: part, as: UTF8.self))
  }

  private static func object(_ part: Substring.UTF8View) -> JSONValue? {
    guard let bytes = decode(part), let value = try? JSONValue(parsing: bytes),
      value.objectValue != nil
    else { return nil }
    return value
  }
}
