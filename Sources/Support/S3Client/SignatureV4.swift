import Crypto
import Foundation

/// A request before it is signed.
struct S3Request: Sendable {
  var method: String
  /// Not percent-encoded.
  var path: String
  var query: [String: String] = [:]
  /// By lowercase name.
  var headers: [String: String] = [:]
  var body: [UInt8] = []

  var encodedPath: String { Self.encode(path, keeping: "-._~/") }

  var encodedQuery: String {
    query.map { (Self.encode($0.key), Self.encode($0.value)) }.sorted { $0 < $1 }
      .map { "\($0.0)=\($0.1)" }.joined(separator: "&")
  }

  private static func encode(_ text: String, keeping kept: String = "-._~") -> String {
    text.utf8.map { byte in
      let character = Character(Unicode.Scalar(byte))
      let isUnreserved = character.isASCII && (character.isLetter || character.isNumber)
      return isUnreserved || kept.contains(character)
        ? String(character) : "%" + [byte].hex.uppercased()
    }.joined()
  }
}

/// AWS Signature Version 4 in the `Authorization` header. The signature covers the body.
struct SignatureV4: Sendable {
  var credentials: S3Credentials
  var region: String

  /// Returns all headers to send.
  ///
  /// - Parameter time: UTC, as `20130524T000000Z`.
  func headers(for request: S3Request, host: String, time: String) -> [String: String] {
    let bodyHash = SHA256.hash(data: request.body).hex
    var headers = request.headers
    headers["host"] = host
    headers["x-amz-content-sha256"] = bodyHash
    headers["x-amz-date"] = time
    headers["x-amz-security-token"] = credentials.sessionToken
    let sorted = headers.sorted { $0.key < $1.key }
    let names = sorted.map(\.key).joined(separator: ";")
    let canonicalRequest = [
      request.method, request.encodedPath, request.encodedQuery,
      sorted.map { "\($0.key):\($0.value)\n" }.joined(), names, bodyHash,
    ].joined(separator: "\n")
    let scopeParts = [String(time.prefix(8)), region, "s3", "aws4_request"]
    let scope = scopeParts.joined(separator: "/")
    let stringToSign = [
      "AWS4-HMAC-SHA256", time, scope, SHA256.hash(data: Array(canonicalRequest.utf8)).hex,
    ].joined(separator: "\n")
    let secret = Array("AWS4\(credentials.secretAccessKey)".utf8)
    let signature = (scopeParts + [stringToSign]).reduce(secret) { key, text in
      Array(HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: SymmetricKey(data: key)))
    }
    headers["authorization"] =
      "AWS4-HMAC-SHA256 Credential=\(credentials.accessKeyID)/\(scope), "
      + "SignedHeaders=\(names), Signature=\(signature.hex)"
    return headers
  }
}

extension Sequence<UInt8> {
  fileprivate var hex: String { map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }
}
