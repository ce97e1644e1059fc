import CEL
import JSONDocument
import KubernetesCore

/// An expression of an admission policy.
struct PolicyExpression: Sendable {
  var text: String
  /// `nil` where it can't be read.
  var compiled: CELExpression?

  /// What is said where it has no value, or one of the wrong type.
  func failed(_ problem: String) -> String {
    "expression '\(text.trimmingSpaces)' resulted in error: \(problem)"
  }

  /// `nil` where there is none.
  init?(_ value: JSONValue?) {
    guard let text = value?.stringValue, !text.isEmpty else { return nil }
    self.text = text
    compiled = try? CELParser.parse(text)
  }
}
