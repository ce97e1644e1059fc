/// A YAML value with its line, and with scalars as they were written. Every YAML text is read into
/// this tree; an alias shares the storage of its anchor.
package struct YAMLNode: Sendable {
  package typealias Pair = (key: YAMLNode, value: YAMLNode)

  package enum Content: Sendable {
    /// `isPlain` is false if quotes, a block style or a tag make the scalar a string.
    case scalar(String, isPlain: Bool)
    case sequence([YAMLNode])
    /// The pairs as written, with repeated keys and `<<`.
    case mapping([Pair])
  }

  package var content: Content
  /// Counted from 1; nil for a node that is not from a YAML text.
  package var line: Int?

  init(_ content: Content, line: Int?) {
    self.content = content
    self.line = line
  }

  /// Creates an unquoted scalar.
  package init(_ text: String) { content = .scalar(text, isPlain: true) }

  /// The text of a scalar.
  package var text: String? { if case .scalar(let text, _) = content { text } else { nil } }

  package var sequence: [YAMLNode]? {
    if case .sequence(let elements) = content { elements } else { nil }
  }

  /// The pairs of a mapping that are in effect: merges are applied, and a key has its last value.
  package var mapping: [Pair]? {
    guard isMapping else { return nil }
    var pairs: [Pair] = []
    var indices: [[UInt8]: Int] = [:]
    for pair in assignments {
      let name = pair.key.text.map { Array($0.utf8) }
      if let index = name.flatMap({ indices[$0] }) {
        pairs[index] = pair
      } else {
        if let name { indices[name] = pairs.count }
        pairs.append(pair)
      }
    }
    return pairs
  }

  /// All pairs of a mapping, merged ones included, in the order in which go-yaml assigns them.
  package var assignments: [Pair] {
    var pairs: [Pair] = []
    appendAssignments(to: &pairs)
    return pairs
  }

  package var isNull: Bool { resolved == .null }

  /// The value of an unquoted `true`, `yes`, `off` and the like.
  package var bool: Bool? { if case .bool(let flag) = resolved { flag } else { nil } }

  /// The value of an unquoted integer in any notation, such as `0x1F`, `1_000` or `1e3`.
  package var integer: Int64? {
    switch resolved {
    case .int(let number): number
    case .float(let number): Int64(exactly: number)
    default: nil
    }
  }

  /// The type and value of a scalar; nil for a collection.
  var resolved: YAMLScalar? {
    guard case .scalar(let text, let isPlain) = content else { return nil }
    return isPlain ? YAMLScalar(plain: text) : .string(text)
  }

  var isMapping: Bool { if case .mapping = content { true } else { false } }

  var isMergeKey: Bool { if case .scalar("<<", isPlain: true) = content { true } else { false } }

  /// The mappings in the value of a merge key. The first in a list wins, so it comes last.
  var mergeSources: [YAMLNode] { sequence?.reversed() ?? [self] }

  private func appendAssignments(to result: inout [Pair]) {
    guard case .mapping(let pairs) = content else { return }
    for pair in pairs {
      if pair.key.isMergeKey {
        for source in pair.value.mergeSources { source.appendAssignments(to: &result) }
      } else {
        result.append(pair)
      }
    }
  }
}
