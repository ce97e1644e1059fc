import Foundation

/// Finds characters in a configuration file that look like a space, or like nothing, but that
/// YAML reads as content. They typically come from text pasted out of a web page or a document.
///
/// The findings explain why a file failed to load. They do not decide whether it is valid: YAML
/// allows these characters in comments, and `dataFolder` may contain them.
struct InvisibleCharacters {
  private typealias Line = [Unicode.Scalar]

  private let lines: [Line]

  init(in text: String) {
    var text = text.replacingOccurrences(of: "\r\n", with: "\n").unicodeScalars[...]
    if text.first == "\u{FEFF}" { text.removeFirst() }
    lines = text.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r" }
      .map { Line($0) }
  }

  /// Returns one error for each line with an offending character.
  ///
  /// - Parameter syntaxErrorLine: The line that the YAML parser rejected, if any. Tabs may indent
  ///   flow collections, so they are reported only if this line is indented with one.
  func errors(syntaxErrorLine: Int? = nil) -> [ConfigurationError.Problem] {
    let reportsTabs = lines.enumerated().contains {
      $0.offset + 1 == syntaxErrorLine && Self.hasTabIndent($0.element)
    }
    return lines.enumerated().compactMap { offset, line in
      if reportsTabs, Self.hasTabIndent(line) {
        return .init(
          line: offset + 1, key: "",
          message: "the line is indented with a tab, which YAML forbids; indent with spaces")
      }
      guard let index = Self.firstOffendingIndex(in: line) else { return nil }
      let remedy =
        line[index].properties.generalCategory == .spaceSeparator
        ? "replace it with a regular space" : "remove it"
      return .init(
        line: offset + 1, key: "",
        message: "\(Self.name(of: line[index])) at column \(index + 1); \(remedy)")
    }
  }

  /// Whether `path` has an invisible character at either end or next to a space or `#`. There it
  /// was meant as a separator, and would silently select a different directory.
  static func hasStrayCharacter(inPath path: String) -> Bool {
    let scalars = Line(path.unicodeScalars)
    return scalars.indices.contains { isInvisible(scalars[$0]) && !isInsideWord($0, of: scalars) }
  }

  private static func hasTabIndent(_ line: Line) -> Bool {
    line.prefix { $0 == " " || $0 == "\t" || $0 == "-" }.contains("\t")
  }

  private static func firstOffendingIndex(in line: Line) -> Int? {
    let commentStart =
      line.indices.first { line[$0] == "#" && ($0 == 0 || isBlank(line[$0 - 1])) } ?? line.count
    let pathRange = rangeOfPath(in: line[..<commentStart])
    let isQuoted = pathRange.contains { line[$0] == "\"" || line[$0] == "'" }
    return line.indices.first { index in
      guard isInvisible(line[index]) else { return false }
      if breaksComments(line[index]) { return true }
      if pathRange.contains(index) {
        let isInterior = index > pathRange.lowerBound && index < pathRange.upperBound - 1
        return !(isInterior && (isQuoted || isInsideWord(index, of: line)))
      }
      return index < commentStart
    }
  }

  /// The value of `dataFolder`, the only free-form setting; empty on any other line.
  private static func rangeOfPath(in content: ArraySlice<Unicode.Scalar>) -> Range<Int> {
    let key = "dataFolder: ".unicodeScalars
    guard content.starts(with: key) else { return 0..<0 }
    let value = content.dropFirst(key.count).drop(while: isBlank)
    guard let last = value.lastIndex(where: { !isBlank($0) }) else { return 0..<0 }
    return value.startIndex..<last + 1
  }

  private static func isInsideWord(_ index: Int, of scalars: Line) -> Bool {
    index > 0 && index + 1 < scalars.count && !isBlank(scalars[index - 1])
      && !isBlank(scalars[index + 1]) && scalars[index + 1] != "#"
  }

  private static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
    scalar == " " || scalar == "\t"
  }

  private static func isInvisible(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.properties.generalCategory {
    case .spaceSeparator, .lineSeparator, .paragraphSeparator, .format, .control: !isBlank(scalar)
    default: scalar.properties.isDefaultIgnorableCodePoint && !scalar.properties.isVariationSelector
    }
  }

  /// Control characters are invalid even in a comment, and Unicode line breaks end it early.
  private static func breaksComments(_ scalar: Unicode.Scalar) -> Bool {
    [.control, .lineSeparator, .paragraphSeparator].contains(scalar.properties.generalCategory)
  }

  private static func name(of scalar: Unicode.Scalar) -> String {
    let name =
      switch scalar {
      case "\u{A0}": "non-breaking space"
      case "\u{FEFF}": "byte order mark"
      default: scalar.properties.name?.lowercased() ?? "control character"
      }
    return "\(name) (U+\(String(format: "%04X", scalar.value)))"
  }
}
