/// The replacements that keep users' text from being read as the syntax around it.
///
/// They apply to Unicode scalars. Swift's string search matches grapheme clusters, and so misses a
/// quote that a combining accent follows.
public struct Escaping: Sendable {
  /// Between a shell's single quotes.
  public static let shellQuote: Escaping = Escaping(["'": #"'\''"#])
  /// Between YAML's single quotes.
  public static let yamlQuote: Escaping = Escaping(["'": "''"])
  /// In an HTTP header's quoted string or a Prometheus label.
  public static let doubleQuote: Escaping = Escaping(["\\": #"\\"#, "\"": #"\""#, "\n": #"\n"#])
  /// In the content of an XML element, or in a Slack message.
  public static let markup: Escaping = Escaping(["&": "&amp;", "<": "&lt;", ">": "&gt;"])
  /// In the content or a quoted attribute of an HTML element.
  public static let html: Escaping = Escaping(
    markup.replacements.merging(["\"": "&#34;", "'": "&#39;"]) { $1 })
  /// In the path of a `file:` URI.
  public static let uriPath: Escaping = Escaping(["%": "%25", "?": "%3f", "#": "%23"])
  /// In a systemd unit, where `%` starts a specifier.
  public static let systemd: Escaping = Escaping(["%": "%%"])

  private let replacements: [Unicode.Scalar: String]

  private init(_ replacements: [Unicode.Scalar: String]) { self.replacements = replacements }

  public func apply(to text: String) -> String {
    text.unicodeScalars.reduce(into: "") { result, scalar in
      if let replacement = replacements[scalar] {
        result += replacement
      } else {
        result.unicodeScalars.append(scalar)
      }
    }
  }
}
