import NIOHTTP1

/// The validation of every request that this process sends. Pure.
///
/// A line break in a path or header would let its author add headers, such as the groups that an
/// aggregated API trusts.
package enum OutgoingRequest {
  /// Names the invalid part, but never its value, which may be a credential.
  package struct Invalid: Error, Sendable, Hashable, CustomStringConvertible {
    package let description: String
  }

  package static func validate(_ head: HTTPRequestHead) throws(Invalid) {
    guard HTTPFieldRules.isWord(head.method.rawValue), HTTPFieldRules.isWord(head.uri) else {
      throw Invalid(
        description: "the request path has a space or control character; percent-encode it")
    }
    for (name, value) in head.headers {
      // `lowercased` alone would turn the Kelvin sign into a letter.
      guard name.utf8.allSatisfy({ $0 < 0x80 }), HTTPFieldRules.isLowerCaseName(name.lowercased())
      else {
        throw Invalid(description: "the request header name \(name.debugDescription) is invalid")
      }
      guard HTTPFieldRules.isValue(value) else {
        throw Invalid(description: "the request header \(name) has a control character; remove it")
      }
    }
  }
}
