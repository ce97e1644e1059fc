/// The rules for names, labels and the like, each returning what is wrong in upstream's words;
/// empty means valid.
public enum NameRules {
  /// The limit on the total size of an object's annotation keys and values.
  package static let maximumAnnotationBytes: Int = 256 * 1024

  /// Finalizers that have no domain.
  public static let standardFinalizers: Set<String> = [
    "orphan", "foregroundDeletion", "kubernetes",
  ]

  package static func isLowerAlphanumeric(_ byte: UInt8) -> Bool {
    (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
      || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
  }

  package static func isAlphanumeric(_ byte: UInt8) -> Bool {
    isLowerAlphanumeric(byte) || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
  }

  package static func isLabelSyntax(_ bytes: some Collection<UInt8>) -> Bool {
    guard let first = bytes.first, isLowerAlphanumeric(first) else { return false }
    var last = first
    for byte in bytes {
      guard isLowerAlphanumeric(byte) || byte == UInt8(ascii: "-") else { return false }
      last = byte
    }
    return isLowerAlphanumeric(last)
  }

  /// Letters, digits, `-`, `_` and `.`, with a letter or digit at both ends.
  static func isQualifiedPart(_ text: some StringProtocol) -> Bool {
    isQualifiedPart(bytes: text.utf8)
  }

  private static func isQualifiedPart(bytes: some Collection<UInt8>) -> Bool {
    guard let first = bytes.first, isAlphanumeric(first) else { return false }
    var last = first
    for byte in bytes {
      guard
        isAlphanumeric(byte) || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
          || byte == UInt8(ascii: ".")
      else { return false }
      last = byte
    }
    return isAlphanumeric(last)
  }

  /// Labels of `isLabelSyntax`, joined by dots.
  private static func isSubdomainSyntax(_ bytes: some Sequence<UInt8>) -> Bool {
    let dot = UInt8(ascii: ".")
    // A label begins at the start and behind each dot.
    var previous = dot
    for byte in bytes {
      let isRight =
        switch byte {
        case dot: isLowerAlphanumeric(previous)
        case UInt8(ascii: "-"): previous != dot
        default: isLowerAlphanumeric(byte)
        }
      guard isRight else { return false }
      previous = byte
    }
    return isLowerAlphanumeric(previous)
  }

  package static func tooLong(_ bound: Int, _ unit: String = "bytes") -> String {
    "must be no more than \(bound) \(unit)"
  }

  /// RFC 1123 label: at most 63 of a-z, 0-9 and `-`.
  public static func dns1123Label(_ text: String) -> [String] {
    var problems: [String] = []
    if text.utf8.count > 63 { problems.append(tooLong(63, "characters")) }
    if !isLabelSyntax(text.utf8) {
      problems.append(
        dns1123Subdomain(text).isEmpty
          ? "must not contain dots"
          : "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', "
            + "and must start and end with an alphanumeric character (e.g. 'my-name',  or "
            + "'123-abc', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')")
    }
    return problems
  }

  /// RFC 1123 labels joined by dots, at most 253 bytes.
  public static func dns1123Subdomain(_ text: String) -> [String] {
    var problems: [String] = []
    if text.utf8.count > 253 { problems.append(tooLong(253, "characters")) }
    if !isSubdomainSyntax(text.utf8) {
      problems.append(
        "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or "
          + "'.', and must start and end with an alphanumeric character (e.g. 'example.com', regex "
          + "used for validation is "
          + "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')")
    }
    return problems
  }

  /// RFC 1035 label: like RFC 1123's, beginning with a letter.
  public static func dns1035Label(_ text: String) -> [String] {
    var problems: [String] = []
    if text.utf8.count > 63 { problems.append(tooLong(63, "characters")) }
    let first = text.utf8.first ?? 0
    if !isLabelSyntax(text.utf8) || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first) {
      problems.append(
        "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an "
          + "alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or "
          + "'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')")
    }
    return problems
  }

  /// A name that can stand in a URL's path: RBAC's rule.
  public static func pathSegment(_ text: String) -> [String] {
    if text == "." || text == ".." { return ["may not be '\(text)'"] }
    // The name in every request's path comes here.
    return "/%".unicodeScalars.filter { text.utf8.contains(UInt8(ascii: $0)) }
      .map { "may not contain '\($0)'" }
  }

  static let qualifiedPartRule =
    "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
    + "alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "
    + "validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"

  package static func has(_ letter: UInt8, twiceInARow text: String) -> Bool {
    var isSecond = false
    for byte in text.utf8 {
      if byte == letter, isSecond { return true }
      isSecond = byte == letter
    }
    return false
  }

  /// Whether the bytes are a valid `prefix/name`.
  private static func isPrefixedName(_ bytes: UnsafeBufferPointer<UInt8>) -> Bool {
    guard let slash = bytes.firstIndex(of: UInt8(ascii: "/")) else { return false }
    let (prefix, name) = (bytes[..<slash], bytes[(slash + 1)...])
    return prefix.count <= 253 && name.count <= 63 && isSubdomainSyntax(prefix)
      && isQualifiedPart(bytes: name)
  }

  /// `[prefix/]name`, as of label and annotation keys, finalizers and resources.
  public static func qualifiedName(_ text: String, what: String = "a qualified name") -> [String] {
    // Every label of every write comes here, and most have no prefix.
    if text.utf8.count <= 63, isQualifiedPart(text) { return [] }
    if text.utf8.withContiguousStorageIfAvailable(isPrefixedName) == true { return [] }
    var problems: [String] = []
    let parts = text.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
      .map { Substring($0) }
    guard parts.count <= 2, let name = parts.last else {
      return [
        "\(what) \(qualifiedPartRule) with an optional DNS subdomain prefix and '/' (e.g. "
          + "'example.com/MyName')"
      ]
    }
    if parts.count == 2 {
      let prefix = String(parts[0])
      if prefix.isEmpty {
        problems.append("prefix part must be non-empty")
      } else {
        problems += dns1123Subdomain(prefix).map { "prefix part \($0)" }
      }
    }
    if name.isEmpty {
      problems.append("name part must be non-empty")
    } else if name.utf8.count > 63 {
      problems.append("name part \(tooLong(63))")
    }
    if !isQualifiedPart(name) { problems.append("name part \(qualifiedPartRule)") }
    return problems
  }

  public static func labelKey(_ text: String) -> [String] {
    qualifiedName(text, what: "a valid label key")
  }

  public static func labelValue(_ text: String) -> [String] {
    var problems: [String] = []
    if text.utf8.count > 63 { problems.append(tooLong(63)) }
    if !text.isEmpty, !isQualifiedPart(text) {
      problems.append(
        "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or "
          + "'.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or "
          + "'my_value',  or '12345', regex used for validation is "
          + "'(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')")
    }
    return problems
  }
}
