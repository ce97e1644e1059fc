/// A part of a file that kubectl would drop or change without a message.
package struct YAMLWarning: Sendable, Hashable, CustomStringConvertible {
  package enum Kind: Sendable, Hashable {
    /// A key that replaces the value on `earlierLine`. Overriding a merged key is not one.
    case repeatedKey(String, earlierLine: Int)
    /// A member that a JSON object has more than once, by its path.
    case repeatedMember(String)
    /// Content after the first document of a file that has only one.
    case furtherDocument
    case ignoredTag
    /// An anchor without a value, typically an unquoted text that begins with `&`.
    case emptyAnchor
    /// An unquoted key that becomes a different string in JSON, such as `on` or `1.10`.
    case changedKey(to: String)
  }

  /// The most warnings that are kept for a document.
  static let maximumCount: Int = 100

  package var kind: Kind
  /// Counted from 1. For a JSON member, the line on which its document begins.
  package var line: Int

  package init(kind: Kind, line: Int) {
    self.kind = kind
    self.line = line
  }

  package var isRepeatedKey: Bool {
    switch kind {
    case .repeatedKey, .repeatedMember: true
    default: false
    }
  }

  /// The effect and the next step. It may quote a key, but never a value.
  package var cause: String {
    switch kind {
    case .repeatedKey(let name, let earlierLine):
      "duplicate key \(name.prefix(60).debugDescription) replaces the value on line "
        + "\(earlierLine); keep only one"
    case .repeatedMember(let path):
      "duplicate key \(path.prefix(120).debugDescription) in the JSON object that begins here "
        + "replaces an earlier value; keep only one"
    case .furtherDocument:
      "the text after the first YAML document is ignored; merge it into the first, or remove it"
    case .ignoredTag: "a YAML tag is ignored; remove it, or quote a value that begins with !"
    case .emptyAnchor: "a YAML anchor has no value; quote a value that begins with &"
    case .changedKey(let name): "YAML reads an unquoted key as \(name); put it in quotes"
    }
  }

  package var description: String { "line \(line): \(cause)" }
}
