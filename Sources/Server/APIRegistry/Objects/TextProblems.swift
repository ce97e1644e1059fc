import JSONDocument
import KubernetesCore
import KubernetesSchema

/// What a text says that its value no longer tells: members that are there twice. Warned of, or
/// refused, as the caller's `fieldValidation` wants it.
public struct TextProblems: Sendable, Hashable {
  /// A warning each.
  package var warnings: [String] = []
  /// The same, worded for a strict refusal.
  package var errors: [String] = []
  /// Paths of members that an object in JSON has more than once, and its text.
  private var duplicates: [String] = []
  private var text: [UInt8] = []

  public init() {}

  /// - Parameters:
  ///   - duplicates: paths of members that an object in JSON has more than once.
  ///   - text: where they are; without it nothing is known of their order.
  package init(duplicates: [String], in text: some Sequence<UInt8> = []) {
    warnings = duplicates.map(FieldValidation.duplicateMessage)
    errors = warnings
    guard !duplicates.isEmpty else { return }
    self.duplicates = duplicates
    self.text = Array(text)
  }

  /// - Parameter keys: a line of text for each key that a mapping in YAML has more than once.
  package init(repeatedYAMLKeys keys: [String]) {
    warnings = keys
    if !keys.isEmpty {
      errors = ["yaml: unmarshal errors:\n" + keys.map { "  \($0)" }.joined(separator: "\n")]
    }
  }

  /// - Parameter unknown: paths of members of its operations that mean nothing.
  package init(jsonPatch problems: TextProblems, unknown: [String]) {
    let all = problems.warnings + unknown.map { "unknown field \(GoFormat.quoted($0))" }
    warnings = all.map { "json patch \($0)" }
    errors = warnings
  }

  /// Whether an object in JSON has members more than once.
  var hasDuplicates: Bool { !duplicates.isEmpty }

  /// The same without some of these members.
  ///
  /// - Parameter isPassedOver: tells from its path whether nothing is to be said of one.
  func withoutDuplicates(_ isPassedOver: (_ path: String) -> Bool) -> TextProblems {
    TextProblems(duplicates: duplicates.filter { !isPassedOver($0) }, in: text)
  }

  /// What is said of these problems and of unknown members of the same text, in the order in which a
  /// decoder comes upon them that reads a text once, as upstream's does.
  ///
  /// - Parameter unknown: paths of the members that the kind lacks.
  package func messages(_ problems: [String], unknown: [String]) -> [String] {
    let others = unknown.map(FieldValidation.unknownMessage)
    guard !text.isEmpty, !unknown.isEmpty else { return problems + others }
    var seen: [String: Int] = [:]
    var messages: [String] = []
    let missing = Set(unknown)
    // What a decoder passes over it does not look into.
    let repeated = Set(
      duplicates.filter { path in !unknown.contains { Self.isPart(path, of: $0) } })
    for path in JSONValue.occurrences(of: repeated.union(missing), in: text) {
      seen[path, default: 0] += 1
      if seen[path] == 1, missing.contains(path) {
        messages.append(FieldValidation.unknownMessage(path))
      } else if seen[path] == 2, repeated.contains(path) {
        messages.append(FieldValidation.duplicateMessage(path))
      }
    }
    return messages
  }
  /// Whether a path is another one, or leads on from it.
  private static func isPart(_ path: String, of other: String) -> Bool {
    guard path.utf8.starts(with: other.utf8) else { return false }
    let next = path.utf8.dropFirst(other.utf8.count).first
    return next == nil || next == UInt8(ascii: ".") || next == UInt8(ascii: "[")
  }
}
