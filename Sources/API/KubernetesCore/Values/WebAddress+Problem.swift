extension WebAddress {
  /// Why a text is no address, in the words of Go's `net/url`, which messages quote.
  package static func problem(of text: String) -> String {
    if text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) {
      return "net/url: invalid control character in URL"
    }
    var rest = text.prefix { $0 != "#" }
    guard !rest.hasPrefix(":") else { return "missing protocol scheme" }
    var hasScheme = false
    if let colon = rest.firstIndex(of: ":"), rest.first.map({ $0.isASCII && $0.isLetter }) == true {
      let isScheme = rest[..<colon].allSatisfy {
        $0.isASCII && ($0.isLetter || $0.isNumber || "+-.".contains($0))
      }
      if isScheme {
        hasScheme = true
        rest = rest[rest.index(after: colon)...]
      }
    }
    rest = rest.prefix { $0 != "?" }
    if !hasScheme, rest.prefix(while: { $0 != "/" }).contains(":") {
      return "first path segment in URL cannot contain colon"
    }
    if rest.hasPrefix("//") {
      let authority = rest.dropFirst(2).prefix { $0 != "/" }
      if let problem = problem(ofHost: authority.split(separator: "@").last ?? "") {
        return problem
      }
    }
    return problem(ofEscapes: text[...]) ?? "invalid URL"
  }

  private static func problem(ofHost host: Substring) -> String? {
    var port = host.lastIndex(of: ":").map { host[$0...] } ?? ""
    if host.hasPrefix("[") {
      guard let close = host.lastIndex(of: "]") else { return "missing ']' in host" }
      port = host[host.index(after: close)...]
    }
    if !isPort(port) { return "invalid port \(GoFormat.quoted(String(port))) after host" }
    if let problem = problem(ofEscapes: host) { return problem }
    guard let wrong = host.first(where: { " \"<>\\^`{|}".contains($0) }) else { return nil }
    return "invalid character \(GoFormat.quoted(String(wrong))) in host name"
  }

  private static func problem(ofEscapes text: Substring) -> String? {
    var rest = text.utf8[...]
    while let sign = rest.firstIndex(of: UInt8(ascii: "%")) {
      let escape = rest[sign...].prefix(3)
      let digits = escape.dropFirst()
      guard digits.count == 2, digits.allSatisfy({ Character(UnicodeScalar($0)).isHexDigit })
      else {
        return "invalid URL escape \(GoFormat.quoted(String(decoding: escape, as: UTF8.self)))"
      }
      rest = rest[rest.index(after: sign)...]
    }
    return nil
  }
}
