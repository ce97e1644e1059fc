/// Why an expression can't be used: all that was found wrong with it, each with its place.
package struct CELProblem: Error, Sendable, CustomStringConvertible {
  struct Finding: Sendable, Hashable {
    var message: String
    /// In characters from the start of the text.
    var offset: Int
  }

  var findings: [Finding]
  /// Empty where nobody wants to see it again.
  var source: String

  init(_ findings: [Finding], source: String) {
    self.findings = findings
    self.source = source
  }

  init(message: String, offset: Int, source: String) {
    self.init([Finding(message: message, offset: offset)], source: source)
  }

  /// Upstream's bound on what is told of one expression, and one on the length of that.
  static let maximumShown = 100
  private static let maximumBytes = 1 << 20

  package var description: String {
    // In the order of the text; findings of one place in that in which they were made.
    let sorted = findings.enumerated().sorted {
      ($0.element.offset, $0.offset) < ($1.element.offset, $1.offset)
    }.map(\.element)
    let limit =
      source.isEmpty
      ? Self.maximumShown : min(Self.maximumShown, max(1, Self.maximumBytes / source.utf8.count))
    let characters = Array(source)
    let lines = source.split(separator: "\n", omittingEmptySubsequences: false)
    var parts = sorted.prefix(limit).map { finding in
      guard !source.isEmpty else { return "ERROR: <input>:1:0: \(finding.message)" }
      let before = characters[..<min(finding.offset, characters.count)]
      let line = before.count { $0 == "\n" }
      let column = before.count - ((before.lastIndex(of: "\n") ?? -1) + 1)
      let text = line < lines.count ? String(lines[line]) : ""
      // Characters that may be wide have wide marks below them.
      func isWide(_ character: Character) -> Bool { character.utf8.count > 1 }
      let dots = before.suffix(column).map { isWide($0) ? "．" : "." }.joined()
      let isAtWide = before.count < characters.count && isWide(characters[before.count])
      return "ERROR: <input>:\(line + 1):\(column + 1): \(finding.message)\n | \(text)\n | "
        + dots + (isAtWide ? "＾" : "^")
    }
    if sorted.count > limit { parts.append("\(sorted.count - limit) more errors were truncated") }
    return parts.joined(separator: "\n")
  }
}
