import UserText

/// Makes users' text safe to print on a terminal.
public enum TerminalText {
  /// Escapes control characters, line separators and bidirectional overrides as JSON does.
  ///
  /// Compact JSON stays valid, and escaping twice changes nothing.
  public static func escaped(_ text: String) -> String {
    guard text.unicodeScalars.contains(where: \.isUnsafeOnTerminal) else { return text }
    var output = ""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\n": output += "\\n"
      case "\r": output += "\\r"
      case "\t": output += "\\t"
      case _ where scalar.isUnsafeOnTerminal: output += scalar.unicodeEscape
      default: output.unicodeScalars.append(scalar)
      }
    }
    return output
  }
}
