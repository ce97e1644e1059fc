import NIOHTTP1

/// Heads of HTTP/1.1: what their parser lets through and neither this server nor a backend can work with.
enum HTTP1Heads {
  /// Gives the head's target the form of a path.
  ///
  /// - Throws: what is wrong with a head that could be read in two ways (RFC 9112, sections 3.2 and 6.1).
  ///   The connection has to end with the answer.
  static func settle(_ head: inout HTTPRequestHead) throws(HTTPRejection) {
    var hosts = 0
    for (name, value) in head.headers {
      // The length tells nearly all of them apart.
      switch name.utf8.count {
      case 4 where name.lowercased() == "host":
        hosts += 1
        guard isHost(value) else { throw .invalidHead("malformed Host header") }
      case 6 where name.lowercased() == "expect":
        guard value.lowercased() == "100-continue" else {
          throw .unsupportedExpectation
        }
      case 17 where name.lowercased() == "transfer-encoding":
        guard value.lowercased() == "chunked" else {
          throw .unsupportedTransferEncoding
        }
      default: break
      }
    }
    guard hosts == 1 || hosts == 0 && head.version == .http1_0 else {
      throw .invalidHead(
        hosts == 0 ? "missing required Host header" : "too many Host headers")
    }
    if head.uri.utf8.first != UInt8(ascii: "/") { dropOrigin(&head) }
  }

  /// Whoever takes this server for a proxy names it in the target, which counts for more than the header
  /// (RFC 9112, section 3.2.2).
  private static func dropOrigin(_ head: inout HTTPRequestHead) {
    let uri = head.uri
    let schemes = ["http://", "https://"]
    guard let scheme = schemes.first(where: { uri.prefix($0.utf8.count).lowercased() == $0 })
    else { return }
    let rest = uri.dropFirst(scheme.utf8.count)
    let authority = rest.prefix { !"/?#".contains($0) }
    let target = rest.dropFirst(authority.count)
    head.uri = target.hasPrefix("/") ? String(target) : "/" + target
    head.headers.replaceOrAdd(name: "Host", value: String(authority))
  }

  /// A name or an address, and a port: nothing that ends the one or begins a path.
  private static func isHost(_ value: String) -> Bool {
    value.utf8.allSatisfy { byte in
      switch Unicode.Scalar(byte) {
      // The first are nearly all that there are.
      case "a"..."z", "0"..."9", "-", ".", ":", "A"..."Z": true
      case "!", "$", "%", "&", "'", "(", ")", "*", "+", ",", ";", "=", "[", "]", "_", "~": true
      default: false
      }
    }
  }
}
