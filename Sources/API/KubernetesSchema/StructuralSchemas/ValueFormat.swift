import JSONDocument
import KubernetesCore

/// Formats that a schema may ask of values.
package enum ValueFormat {
  private static let textual: Set<String> = [
    "bsonobjectid", "uri", "email", "hostname", "ipv4", "ipv6", "cidr", "mac", "uuid", "uuid3",
    "uuid4", "uuid5", "isbn", "isbn10", "isbn13", "creditcard", "ssn", "hexcolor", "rgbcolor",
    "byte", "password", "date", "duration", "datetime", "k8sshortname", "k8slongname",
  ]

  /// The format that values of a type are checked for: empty for one that they can't have, which is not
  /// looked at.
  package static func checked(_ format: String, type: String) -> String {
    let isKnown =
      switch type {
      case "", "string": textual.contains(format.filter { $0 != "-" })
      case "integer": format == "int32" || format == "int64"
      case "number": format == "float" || format == "double"
      default: false
      }
    return isKnown ? format : ""
  }

  /// What integers of a format may be; nil for formats of other numbers.
  static func range(ofIntegers format: String) -> ClosedRange<Double>? {
    switch format {
    case "int32": Double(Int32.min)...Double(Int32.max)
    case "uint32": 0...Double(UInt32.max)
    case "uint64": 0...Double(UInt64.max)
    default: Double(Int64.min)...Double(Int64.max)
    }
  }

  /// Whether a text lacks the form that a format stands for.
  package static func isWrong(_ text: String, format: String) -> Bool {
    // Hyphens in the names of formats mean nothing.
    switch format.filter({ $0 != "-" }) {
    case "datetime": !isDateTime(text)
    case "date": !isDate(text)
    case "email": !isEmail(text)
    // An IPv4 address in the form of an IPv6 one is either.
    case "ipv4": IPAddress(lenient: text) == nil || !text.contains(".")
    case "ipv6": IPAddress(lenient: text) == nil || !text.contains(":")
    case "cidr": IPRange(lenient: text) == nil
    case "uri": !isURI(text)
    case "hostname": !isHostname(text)
    case "mac": !isMAC(text)
    case "uuid": !matches(uuid, text)
    case "uuid3": !matches(uuid, text) || version(ofUUID: text) != "3"
    case "uuid4":
      !matches(uuid, text) || version(ofUUID: text) != "4" || !hasVariant(text)
    case "uuid5":
      !matches(uuid, text) || version(ofUUID: text) != "5" || !hasVariant(text)
    case "isbn": !isISBN10(text) && !isISBN13(text)
    case "isbn10": !isISBN10(text)
    case "isbn13": !isISBN13(text)
    case "creditcard": !isCreditCard(text)
    case "ssn": !matches(ssn, text)
    case "hexcolor": !matches(hexColor, text)
    case "rgbcolor": !matches(rgbColor, text)
    case "byte": text.isEmpty || text.utf8.count % 4 != 0 || Base64.decode(text) == nil
    case "duration": GoDuration(parsing: text) == nil && !isWordedDuration(text)
    case "bsonobjectid": !matches(objectID, text)
    case "k8sshortname": !NameRules.dns1123Label(text).isEmpty
    case "k8slongname": !NameRules.dns1123Subdomain(text).isEmpty
    default: false
    }
  }

  private static func matches(_ expression: RegularExpression?, _ text: String) -> Bool {
    expression?.isFound(in: text) ?? true
  }

  private static let uuid = try? RegularExpression(
    "(?i)^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$")
  private static let ssn = try? RegularExpression("^\\d{3}[- ]\\d{2}[- ]\\d{4}$")
  private static let hexColor = try? RegularExpression("^#?([0-9a-fA-F]{3}|[0-9a-fA-F]{6})$")
  private static let rgbColor = try? RegularExpression(
    "^rgb\\(\\s*(0|[1-9]\\d?|1\\d\\d?|2[0-4]\\d|25[0-5])\\s*,"
      + "\\s*(0|[1-9]\\d?|1\\d\\d?|2[0-4]\\d|25[0-5])\\s*,"
      + "\\s*(0|[1-9]\\d?|1\\d\\d?|2[0-4]\\d|25[0-5])\\s*\\)$")
  private static let objectID = try? RegularExpression("^[0-9a-fA-F]{24}$")
  private static let dateTime = try? RegularExpression(
    "^([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](.[0-9]+)?(z|[+-][0-9]{2}:[0-9]{2})$")
  /// The numbers that issuers of cards give out.
  private static let cardNumber = try? RegularExpression(
    "^(4[0-9]{12}([0-9]{3})?|5[1-5][0-9]{14}|(222[1-9]|22[3-9][0-9]|2[3-6][0-9]{2}|27[01][0-9]"
      + "|2720)[0-9]{12}|6(011|5[0-9][0-9])[0-9]{12}|3[47][0-9]{13}|3(0[0-5]|[68][0-9])[0-9]{11}"
      + "|(2131|1800|35[0-9]{3})[0-9]{11}|6[27][0-9]{14})$")

  private static func version(ofUUID text: String) -> Character? {
    let digits = text.filter { $0 != "-" }
    return digits.count > 12 ? digits[digits.index(digits.startIndex, offsetBy: 12)] : nil
  }

  private static func hasVariant(_ text: String) -> Bool {
    let digits = text.filter { $0 != "-" }
    guard digits.count > 16 else { return false }
    return "89abAB".contains(digits[digits.index(digits.startIndex, offsetBy: 16)])
  }

  private static func isDateTime(_ text: String) -> Bool {
    let parts = text.lowercased().split(separator: "t", omittingEmptySubsequences: false)
    return parts.count > 1 && isDate(String(parts[0])) && matches(dateTime, String(parts[1]))
  }

  private static func isDate(_ text: String) -> Bool {
    text.utf8.count == 10 && Timestamp(parsing: text + "T00:00:00Z") != nil
  }

  /// `2 days`, `3 weeks 1h`: numbers with units, of which one must be known.
  private static func isWordedDuration(_ text: String) -> Bool {
    var rest = Substring(text)
    var isFound = false
    while let start = rest.firstIndex(where: { $0.isASCII && $0.isNumber }) {
      rest = rest[start...]
      let digits = rest.prefix { $0.isASCII && $0.isNumber }
      rest = rest.dropFirst(digits.count).drop(while: \.isWhitespace)
      let unit = rest.prefix { $0.isASCII && $0.isLetter || $0 == "µ" }.lowercased()
      guard !unit.isEmpty else { continue }
      guard Int(digits) != nil else { return false }
      let shortUnits = ["ns", "us", "µs", "ms", "s", "m", "h", "hr", "d", "w", "wk"]
      let longUnits = ["nano", "micro", "milli", "sec", "min", "hour", "day", "week"]
      if shortUnits.contains(unit) || longUnits.contains(where: unit.hasPrefix) { isFound = true }
    }
    return isFound
  }

  /// An address as mails have it, RFC 5322, with or without a name before it.
  private static func isEmail(_ text: String) -> Bool {
    var address = text.trimmingSpaces
    if address.hasSuffix(">"), let open = address.lastIndex(of: "<") {
      address = String(address[address.index(after: open)...].dropLast())
    }
    guard let at = address.lastIndex(of: "@") else { return false }
    let local = address[..<at]
    let domain = address[address.index(after: at)...]
    let isQuoted = local.count > 2 && local.hasPrefix("\"") && local.hasSuffix("\"")
    let isLiteral = domain.count > 2 && domain.hasPrefix("[") && domain.hasSuffix("]")
    return (isQuoted || isAtoms(local)) && (isLiteral || isAtoms(domain))
  }

  /// Words with dots between them.
  private static func isAtoms(_ text: Substring) -> Bool {
    text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { atom in
      !atom.isEmpty
        && atom.utf8.allSatisfy {
          NameRules.isAlphanumeric($0) || $0 >= 0x80 || "!#$%&'*+-/=?^_`{|}~".utf8.contains($0)
        }
    }
  }

  /// One label with a hyphen only after its first character, or several, of which the last has
  /// letters alone: upstream's form.
  private static func isHostname(_ text: String) -> Bool {
    let labels = text.unicodeScalars.split(separator: ".", omittingEmptySubsequences: false)
    guard text.utf8.count <= 255, labels.allSatisfy({ String($0).utf8.count <= 63 }),
      let last = labels.last
    else { return false }
    guard labels.count > 1 else {
      guard let first = last.first, isHostScalar(first) else { return false }
      let rest = last.dropFirst()
      return (rest.first == "-" ? rest.dropFirst() : rest).allSatisfy(isHostScalar)
    }
    return last.count > 1 && last.allSatisfy(isLetter)
      && labels.dropLast().allSatisfy { label in
        guard let first = label.first, let end = label.last else { return false }
        return isHostScalar(first) && isHostScalar(end)
          && label.allSatisfy { isHostScalar($0) || $0 == "-" }
      }
  }

  private static func isLetter(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.properties.generalCategory {
    case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter: true
    default: false
    }
  }

  private static func isHostScalar(_ scalar: Unicode.Scalar) -> Bool {
    if isLetter(scalar) || ("0"..."9").contains(scalar) { return true }
    switch scalar.properties.generalCategory {
    case .mathSymbol, .currencySymbol, .modifierSymbol, .otherSymbol: return true
    default: return false
    }
  }

  private static func isURI(_ text: String) -> Bool { WebAddress(parsing: text) != nil }

  private static func isMAC(_ text: String) -> Bool {
    for separator in [":", "-"] as [Character] where text.contains(separator) {
      let parts = text.split(separator: separator, omittingEmptySubsequences: false)
      return [6, 8, 20].contains(parts.count)
        && parts.allSatisfy { $0.utf8.count == 2 && UInt8($0, radix: 16) != nil }
    }
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    return [3, 4, 10].contains(parts.count)
      && parts.allSatisfy { $0.utf8.count == 4 && UInt16($0, radix: 16) != nil }
  }

  private static func isISBN10(_ text: String) -> Bool {
    let digits = Array(text.utf8.filter { $0 != UInt8(ascii: "-") && $0 != UInt8(ascii: " ") })
    guard digits.count == 10 else { return false }
    var sum = 0
    for (index, byte) in digits.enumerated() {
      let value: Int
      if byte == UInt8(ascii: "X"), index == 9 {
        value = 10
      } else if (0x30...0x39).contains(byte) {
        value = Int(byte) - 0x30
      } else {
        return false
      }
      sum += (index + 1) * value
    }
    return sum % 11 == 0
  }

  private static func isISBN13(_ text: String) -> Bool {
    let digits = Array(text.utf8.filter { $0 != UInt8(ascii: "-") && $0 != UInt8(ascii: " ") })
    guard digits.count == 13, digits.allSatisfy({ (0x30...0x39).contains($0) }) else {
      return false
    }
    let sum = digits.enumerated().reduce(0) {
      $0 + (Int($1.element) - 0x30) * ($1.offset % 2 == 0 ? 1 : 3)
    }
    return sum % 10 == 0
  }

  private static func isCreditCard(_ text: String) -> Bool {
    let digits = text.utf8.filter { (0x30...0x39).contains($0) }.map { Int($0) - 0x30 }
    guard matches(cardNumber, digits.map { String($0) }.joined()) else { return false }
    let sum = digits.reversed().enumerated().reduce(0) { total, item in
      let doubled = item.element * 2
      return total
        + (item.offset % 2 == 0 ? item.element : doubled > 9 ? doubled - 9 : doubled)
    }
    return sum % 10 == 0
  }
}
