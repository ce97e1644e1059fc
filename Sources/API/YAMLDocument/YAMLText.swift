import JSONDocument
import UserText

/// Writes JSON values as YAML in kubectl's manner: two spaces, sequences not indented below
/// their key, members in upstream's order. The text is safe to print on a terminal.
public enum YAMLText {
  /// A parser looks no further than 1,024 characters for the colon after a key.
  private static let maximumImplicitKey: Int = 1_000

  public static func render(_ value: JSONValue) -> String {
    var output = ""
    write(value, indent: 0, into: &output)
    return output
  }

  package static func bytes(of value: JSONValue) -> [UInt8] { Array(render(value).utf8) }

  private static func write(_ value: JSONValue, indent: Int, into output: inout String) {
    let margin = String(repeating: " ", count: indent)
    switch value {
    case .object(let object) where !object.isEmpty:
      for (key, member) in object.sorted(by: { YAMLKeyOrder.isOrdered($0.0, $1.0) }) {
        let name = scalar(key, blockIndent: nil)
        let isImplicit = name.utf8.count <= maximumImplicitKey
        output += isImplicit ? "\(margin)\(name):" : "\(margin)? \(name)\n\(margin):"
        writeMember(member, indent: indent, into: &output)
      }
    case .array(let array) where !array.isEmpty:
      for element in array {
        var inner = ""
        switch element {
        case .object(let object) where !object.isEmpty:
          write(element, indent: indent + 2, into: &inner)
          output += margin + "- " + String(inner.unicodeScalars.dropFirst(indent + 2))
        case .array(let nested) where !nested.isEmpty:
          write(element, indent: indent + 2, into: &inner)
          output += margin + "- " + String(inner.unicodeScalars.dropFirst(indent + 2))
        default:
          output += "\(margin)- \(text(of: element, indent: indent + 2))\n"
        }
      }
    default:
      output += "\(margin)\(text(of: value, indent: indent))\n"
    }
  }

  private static func writeMember(_ value: JSONValue, indent: Int, into output: inout String) {
    switch value {
    case .object(let object) where !object.isEmpty:
      output += "\n"
      write(value, indent: indent + 2, into: &output)
    case .array(let array) where !array.isEmpty:
      output += "\n"
      write(value, indent: indent, into: &output)
    default:
      output += " \(text(of: value, indent: indent + 2))\n"
    }
  }

  package static func text(of value: JSONValue, indent: Int) -> String {
    switch value {
    case .string(let string): scalar(string, blockIndent: indent)
    case .array: "[]"
    case .object: "{}"
    default: value.text
    }
  }

  /// Quoted only where a plain scalar would be read as something else; several lines become a
  /// literal block, where one is allowed (`blockIndent`).
  package static func scalar(_ string: String, blockIndent: Int?) -> String {
    if string.isEmpty { return "\"\"" }
    if let blockIndent, string.contains("\n"), isBlockSafe(string) {
      let margin = String(repeating: " ", count: blockIndent)
      let endsWithNewline = string.hasSuffix("\n")
      var lines = string.split(separator: "\n", omittingEmptySubsequences: false)
      if endsWithNewline { lines.removeLast() }
      let body = lines.map { $0.isEmpty ? "" : margin + $0 }.joined(separator: "\n")
      return (endsWithNewline ? "|\n" : "|-\n") + body
    }
    if isPlain(string) { return string }
    let quoted = JSONValue.string(string).text
    guard quoted.unicodeScalars.contains(where: needsEscape) else { return quoted }
    return quoted.unicodeScalars.map { needsEscape($0) ? $0.unicodeEscape : String($0) }.joined()
  }

  /// Whether a scalar is unsafe on a terminal, a byte order mark, or not printable in YAML.
  private static func needsEscape(_ scalar: Unicode.Scalar) -> Bool {
    scalar.isUnsafeOnTerminal || [0xFEFF, 0xFFFE, 0xFFFF].contains(scalar.value)
  }

  private static func isBlockSafe(_ string: String) -> Bool {
    string.unicodeScalars.first != " " && !string.hasPrefix("\n") && !string.hasSuffix("\n\n")
      && !string.unicodeScalars.contains { needsEscape($0) && $0 != "\n" }
  }

  private static let reserved: Set<String> = [
    "true", "false", "null", "yes", "no", "on", "off", "y", "n", "~", ".nan", ".inf", "-.inf",
    "<<", "=",
  ]

  private static func isPlain(_ string: String) -> Bool {
    if reserved.contains(string.lowercased()) || !YAMLScalar.isWord(string) { return false }
    guard let first = string.unicodeScalars.first, let last = string.unicodeScalars.last else {
      return false
    }
    let second = string.unicodeScalars.dropFirst().first
    // An option such as -c is plain, a dash before a blank begins an element.
    let isOption = first == "-" && second.map { ("a"..."z").contains($0) || $0 == "-" } ?? false
    if ("-?:,[]{}#&*!|>'\"%@` ".unicodeScalars.contains(first) && !isOption)
      || string.utf8.starts(with: "---".utf8) || string.utf8.starts(with: "...".utf8)
      || last == " " || last == ":"
    {
      return false
    }
    // Whatever begins like a number may be one (dates and 1e3 too): quoting is never wrong.
    if ("0"..."9").contains(first) || "+.".unicodeScalars.contains(first) {
      let numeric = string.unicodeScalars.allSatisfy {
        "0123456789.+-eE_:xobTtZ ".unicodeScalars.contains($0)
      }
      if numeric { return false }
    }
    if string.utf8.contains(": ".utf8) || string.utf8.contains(" #".utf8) { return false }
    return !string.unicodeScalars.contains(where: needsEscape)
  }
}
