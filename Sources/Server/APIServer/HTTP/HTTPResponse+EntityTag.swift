import Crypto
import HTTPServing
import NIOHTTP1

extension HTTPResponse {
  /// The response with a tag of its content, and without the content where the client says with
  /// `If-None-Match` that it has it.
  ///
  /// For large documents that clients ask for again and again and that seldom change.
  func tagged(for request: HTTPHeaders) -> HTTPResponse {
    guard status == .ok, case .bytes(let bytes) = body else { return self }
    var response = self
    let tag = "\"" + Self.hexadecimal(SHA256.hash(data: bytes)) + "\""
    response.headers.replaceOrAdd(name: "ETag", value: tag)
    response.headers.replaceOrAdd(name: "Vary", value: "Accept")
    // Caches on the way may have made the tag a weak one; the content is the same.
    let known = request[canonicalForm: "if-none-match"]
    guard known.contains(where: { $0 == "*" || $0 == tag || $0 == "W/" + tag }) else {
      return response
    }
    response.status = .notModified
    response.headers.remove(name: "Content-Type")
    response.body = .bytes([])
    return response
  }

  private static func hexadecimal(_ bytes: some Sequence<UInt8>) -> String {
    bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16, uppercase: true) }.joined()
  }
}
