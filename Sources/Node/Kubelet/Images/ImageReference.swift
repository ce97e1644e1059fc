/// The name of an image as people write it: `web`, `web:2`, `registry:5000/team/web@sha256:…`.
///
/// The grammar is that of the distribution project's `reference` package.
struct ImageReference: Sendable, Hashable {
  /// Why a text names no image.
  struct Invalid: Error, Hashable { var message: String }

  /// E.g. `registry.example.com:5000`; `docker.io` where none is written.
  var registry: String
  /// E.g. `team/web`; a single name on docker.io is below `library/`.
  var path: String
  var tag: String?
  /// E.g. `sha256:…`.
  var digest: String?

  /// What credentials are looked up by.
  var repository: String { "\(registry)/\(path)" }

  init(parsing text: String) throws(Invalid) {
    var rest = Substring(text)
    if let at = rest.firstIndex(of: "@") {
      let value = rest[rest.index(after: at)...]
      guard Self.isDigest(value) else { throw Self.malformed }
      digest = String(value)
      rest = rest[..<at]
    }
    if let colon = rest.lastIndex(of: ":"), !rest[colon...].contains("/") {
      let value = rest[rest.index(after: colon)...]
      guard Self.isTag(value) else { throw Self.malformed }
      tag = String(value)
      rest = rest[..<colon]
    }
    if let slash = rest.firstIndex(of: "/"), Self.looksLikeRegistry(rest[..<slash]) {
      guard Self.isRegistry(rest[..<slash]) else { throw Self.malformed }
      registry = String(rest[..<slash])
      path = String(rest[rest.index(after: slash)...])
    } else {
      registry = "docker.io"
      path = String(rest)
    }
    if registry == "index.docker.io" { registry = "docker.io" }
    if path != path.lowercased() {
      let name = registry == "docker.io" && !path.contains("/") ? "library/\(path)" : path
      throw Invalid(
        message: "invalid reference format: repository name (\(name)) must be lowercase")
    }
    guard path.split(separator: "/", omittingEmptySubsequences: false).allSatisfy(Self.isComponent)
    else { throw Self.malformed }
    guard repository.utf8.count <= 255 else {
      throw Invalid(message: "repository name must not be more than 255 characters")
    }
    if registry == "docker.io", !path.contains("/") { path = "library/\(path)" }
  }

  /// The text, with the tag `latest` where it has neither tag nor digest.
  static func withTag(_ text: String) throws(Invalid) -> String {
    let reference = try ImageReference(parsing: text)
    return reference.tag == nil && reference.digest == nil ? "\(text):latest" : text
  }

  private static let malformed = Invalid(message: "invalid reference format")

  private static func isLetterOrDigit(_ byte: UInt8) -> Bool {
    isLower(byte) || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
  }

  private static func isLower(_ byte: UInt8) -> Bool {
    (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
      || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
  }

  /// The first part of a name is a registry when it can't be a user's name.
  private static func looksLikeRegistry(_ text: Substring) -> Bool {
    text.contains(".") || text.contains(":") || text == "localhost" || text != text.lowercased()
  }

  private static func isRegistry(_ text: Substring) -> Bool {
    var host = text
    if let colon = text.lastIndex(of: ":"), !text[colon...].contains("]") {
      let port = text[text.index(after: colon)...]
      guard !port.isEmpty, port.utf8.allSatisfy({ (0x30...0x39).contains($0) }) else {
        return false
      }
      host = text[..<colon]
    }
    if host.hasPrefix("["), host.hasSuffix("]") {
      return host.dropFirst().dropLast().utf8.allSatisfy {
        isLetterOrDigit($0) || $0 == UInt8(ascii: ":")
      }
    }
    return host.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { part in
      guard let first = part.utf8.first, let last = part.utf8.last else { return false }
      return isLetterOrDigit(first) && isLetterOrDigit(last)
        && part.utf8.allSatisfy { isLetterOrDigit($0) || $0 == UInt8(ascii: "-") }
    }
  }

  /// Small letters and digits, joined by one dot, one or two underscores, or any dashes.
  private static func isComponent(_ text: Substring) -> Bool {
    guard let first = text.utf8.first, let last = text.utf8.last, isLower(first), isLower(last)
    else { return false }
    var separator: [UInt8] = []
    for byte in text.utf8 {
      if isLower(byte) {
        let isJoint =
          separator.isEmpty || separator == [UInt8(ascii: ".")]
          || separator == [UInt8(ascii: "_")]
          || separator == [UInt8(ascii: "_"), UInt8(ascii: "_")]
          || separator.allSatisfy { $0 == UInt8(ascii: "-") }
        guard isJoint else { return false }
        separator = []
      } else {
        separator.append(byte)
      }
    }
    return true
  }

  private static func isTag(_ text: Substring) -> Bool {
    guard let first = text.utf8.first, text.utf8.count <= 128 else { return false }
    return (isLetterOrDigit(first) || first == UInt8(ascii: "_"))
      && text.utf8.allSatisfy {
        isLetterOrDigit($0)
          || [UInt8(ascii: "_"), UInt8(ascii: "."), UInt8(ascii: "-")].contains($0)
      }
  }

  private static func isDigest(_ text: Substring) -> Bool {
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 2, !parts[0].isEmpty, parts[1].utf8.count >= 32 else { return false }
    return parts[0].utf8.allSatisfy { isLetterOrDigit($0) || "+._-".utf8.contains($0) }
      && parts[1].allSatisfy(\.isHexDigit)
  }
}
