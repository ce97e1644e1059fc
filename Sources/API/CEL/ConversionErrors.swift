import KubernetesCore

/// Error messages for strings that `url`, `ip`, `cidr` and `semver` reject.
///
/// The messages equal those of kube-apiserver, which the test suites of operators match. Each
/// function takes a string that has already failed to parse.
enum ConversionErrors {
  private static let failure: String = "parse error during conversion from string"

  private static func quoted(_ text: some StringProtocol) -> String {
    GoFormat.quoted(String(text))
  }

  private static func isDigit(_ character: Character) -> Bool {
    character.isASCII && character.isNumber
  }

  // MARK: URLs

  static func url(_ text: String) -> String {
    "URL \(failure): parse \(quoted(text)): \(urlDetail(text))"
  }

  private static func urlDetail(_ text: String) -> String {
    if text.isEmpty { return "empty url" }
    if text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) {
      return "net/url: invalid control character in URL"
    }
    if text.hasPrefix(":") { return "missing protocol scheme" }
    let scheme = text.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || "+-.".contains($0)) }
    let rest = text.dropFirst(scheme.count)
    let hasScheme = scheme.first?.isLetter == true && rest.hasPrefix(":")
    guard hasScheme || text.hasPrefix("/") else { return "invalid URI for request" }
    if rest.hasPrefix("://") {
      let authority = rest.dropFirst(3).prefix { $0 != "/" && $0 != "?" }
      let host = authority.split(separator: "@", omittingEmptySubsequences: false).last ?? ""
      if let detail = hostDetail(host) { return detail }
    }
    return escapeDetail(text[...]) ?? "invalid URI for request"
  }

  private static func hostDetail(_ host: Substring) -> String? {
    var port = host.lastIndex(of: ":").map { host[$0...] } ?? ""
    if host.hasPrefix("[") {
      guard let close = host.lastIndex(of: "]") else { return "missing ']' in host" }
      port = host[close...].dropFirst()
    }
    guard port.isEmpty || port.hasPrefix(":") && port.dropFirst().allSatisfy(isDigit) else {
      return "invalid port \(quoted(port)) after host"
    }
    return escapeDetail(host)
      ?? host.first { " \\^`{|}".contains($0) }.map {
        "invalid character \(quoted(String($0))) in host name"
      }
  }

  private static func escapeDetail(_ text: Substring) -> String? {
    for index in text.indices where text[index] == "%" {
      let escape = text[index...].prefix(3)
      if escape.count < 3 || !escape.dropFirst().allSatisfy(\.isHexDigit) {
        return "invalid URL escape \(quoted(escape))"
      }
    }
    return nil
  }

  // MARK: Addresses

  static func ip(_ text: String) -> String {
    if let detail = addressDetail(text[...]) {
      return "IP Address \(quoted(text)) \(failure): \(detail)"
    }
    return text.contains("%")
      ? "IP address \(quoted(text)) with zone value is not allowed" : mapped(text)
  }

  static func cidr(_ text: String) -> String {
    let start = "network address \(failure): "
    func invalid(_ detail: String) -> String {
      "\(start)\(start)netip.ParsePrefix(\(quoted(text))): \(detail)"
    }
    guard let slash = text.lastIndex(of: "/") else { return invalid("no '/'") }
    let (address, bits) = (text[..<slash], text[slash...].dropFirst())
    if let detail = addressDetail(address) { return invalid(detail) }
    if address.contains("%") { return invalid("IPv6 zones cannot be present in a prefix") }
    guard let length = UInt(bits), String(length) == bits else {
      return invalid("bad bits after slash: \(quoted(bits))")
    }
    return length > (address.contains(":") ? 128 : 32)
      ? invalid("prefix length out of range") : start + mapped(text)
  }

  private static func mapped(_ text: String) -> String {
    "IPv4-mapped IPv6 address \(quoted(text)) is not allowed"
  }

  /// Returns nil for a well-formed address, which may have a zone.
  private static func addressDetail(_ text: Substring) -> String? {
    let detail: String? =
      switch text.first(where: { ".:%".contains($0) }) {
      case ".": ipv4Detail(text)
      case ":": ipv6Detail(text)
      case "%": "missing IPv6 address"
      default: "unable to parse IP"
      }
    return detail.map { "ParseAddr(\(quoted(text))): \($0)" }
  }

  private static func ipv4Detail(_ text: Substring) -> String? {
    let fields = text.split(separator: ".", omittingEmptySubsequences: false)
    for (position, field) in fields.enumerated() {
      if field.isEmpty {
        let rest = field.startIndex == text.endIndex ? "." : text[field.startIndex...]
        return "IPv4 field must have at least one digit (at \(quoted(rest)))"
      }
      if position == 4 { return "IPv4 address too long" }
      let digits = field.prefix(while: isDigit)
      if digits.count > 1, digits.hasPrefix("0") { return "IPv4 field has octet with leading zero" }
      if !digits.isEmpty, UInt8(digits) == nil { return "IPv4 field has value >255" }
      if digits != field { return "unexpected character (at \(quoted(text[digits.endIndex...])))" }
    }
    return fields.count < 4 ? "IPv4 address too short" : nil
  }

  private static func ipv6Detail(_ text: Substring) -> String? {
    var rest = text.prefix { $0 != "%" }
    if text[rest.endIndex...] == "%" { return "zone must be a non-empty string" }
    func at(_ detail: String) -> String { "\(detail) (at \(quoted(rest)))" }
    var isCompressed = rest.hasPrefix("::")
    if isCompressed { rest.removeFirst(2) }
    var groups = 0
    while groups < 8, !rest.isEmpty {
      let digits = rest.prefix { $0.isASCII && $0.isHexDigit }
      if digits.count > 4 { return at("each group must have 4 or less digits") }
      if digits.isEmpty { return at("each colon-separated field must have at least one digit") }
      if rest[digits.endIndex...].hasPrefix(".") {
        if !isCompressed, groups != 6 {
          return at("embedded IPv4 address must replace the final 2 fields of the address")
        }
        if groups > 6 {
          return at("too many hex fields to fit an embedded IPv4 at the end of the address")
        }
        if let detail = ipv4Detail(rest) { return detail }
        (groups, rest) = (groups + 2, "")
        break
      }
      (groups, rest) = (groups + 1, rest[digits.endIndex...])
      if rest.isEmpty { break }
      if !rest.hasPrefix(":") { return at("unexpected character, want colon") }
      if rest == ":" { return at("colon must be followed by more characters") }
      rest.removeFirst()
      guard rest.hasPrefix(":") else { continue }
      if isCompressed { return at("multiple :: in address") }
      isCompressed = true
      rest.removeFirst()
    }
    if !rest.isEmpty { return at("trailing garbage after address") }
    if groups < 8 { return isCompressed ? nil : "address string too short" }
    return isCompressed ? "the :: must expand to at least one field of zeros" : nil
  }

  // MARK: Versions

  static func semver(_ text: String, normalizing: Bool) -> String {
    let text = normalizing && text.hasPrefix("v") ? text.dropFirst() : text[...]
    if text.isEmpty, !normalizing { return "Version string empty" }
    var numbers = text.split(separator: ".", maxSplits: 2, omittingEmptySubsequences: false)
    if numbers.count < 3 {
      guard normalizing else { return "No Major.Minor.Patch elements found" }
      numbers += Array(repeating: "0", count: 3 - numbers.count)
    }
    let build = identifiers(after: "+", in: &numbers[2])
    let prerelease = identifiers(after: "-", in: &numbers[2])
    for (name, number) in zip(["Major", "Minor", "Patch"], numbers) {
      guard number.allSatisfy(isDigit) else {
        return "Invalid character(s) found in \(name.lowercased()) number \(quoted(number))"
      }
      if !normalizing, number.count > 1, number.hasPrefix("0") {
        return "\(name) number must not contain leading zeroes \(quoted(number))"
      }
      guard UInt64(number) != nil else {
        return "strconv.ParseUint: parsing \(quoted(number)): "
          + (number.isEmpty ? "invalid syntax" : "value out of range")
      }
    }
    for (name, parts) in [("Prerelease", prerelease), ("Build meta data", build)] {
      for part in parts {
        if part.isEmpty { return "\(name) is empty" }
        guard part.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }) else {
          return "Invalid character(s) found in \(name.lowercased()) \(quoted(part))"
        }
        if name == "Prerelease", part.count > 1, part.hasPrefix("0"), part.allSatisfy(isDigit) {
          return "Numeric PreRelease version must not contain leading zeroes \(quoted(part))"
        }
      }
    }
    return "semver \(failure)"
  }

  /// Removes `marker` and the dot-separated identifiers after it from `text`, and returns these.
  private static func identifiers(after marker: Character, in text: inout Substring) -> [Substring]
  {
    guard let index = text.firstIndex(of: marker) else { return [] }
    defer { text = text[..<index] }
    return text[index...].dropFirst().split(separator: ".", omittingEmptySubsequences: false)
  }
}
