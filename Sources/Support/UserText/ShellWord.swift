/// Writes users' text into a shell command.
public enum ShellWord {
  /// Returns `text` as one word of a POSIX shell, in quotes only if it needs them.
  public static func quoted(_ text: String) -> String {
    let isPlain = text.utf8.allSatisfy {
      (0x61...0x7A).contains($0 | 0x20) || "0123456789/._-:@=,+".utf8.contains($0)
    }
    return isPlain && !text.isEmpty ? text : "'\(Escaping.shellQuote.apply(to: text))'"
  }
}
