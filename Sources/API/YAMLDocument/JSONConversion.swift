import JSONDocument
import KubernetesCore

/// Converts a node tree to JSON, as `sigs.k8s.io/yaml` does. Pure.
struct JSONConversion {
  /// As many lines as upstream reports for JSON.
  private static let maximumRepeated: Int = 100

  /// Upstream's strict decoding error for each key that is assigned more than once.
  private(set) var repeated: [String] = []
  private(set) var warnings: [YAMLWarning] = []

  mutating func value(of node: YAMLNode) throws(YAMLReader.Failure) -> JSONValue {
    switch node.content {
    case .scalar(let text, _):
      guard let value = node.resolved?.json else {
        throw YAMLReader.Failure(message: "\(text) cannot be represented in JSON")
      }
      return value
    case .sequence(let nodes):
      var elements: [JSONValue] = []
      elements.reserveCapacity(nodes.count)
      for node in nodes { elements.append(try value(of: node)) }
      return .array(elements)
    case .mapping:
      var object = JSONObject()
      for (key, node) in node.assignments {
        let name = try name(of: key)
        let member = try value(of: node)
        if object.contains(name), repeated.count < Self.maximumRepeated {
          let shown = key.resolved == .string(name) ? GoFormat.quoted(name) : name
          repeated.append("line \(node.line ?? 0): key \(shown) already set in map")
        }
        object[name] = member
      }
      return .object(object)
    }
  }

  private mutating func name(of key: YAMLNode) throws(YAMLReader.Failure) -> String {
    guard let name = key.resolved?.keyName else {
      throw YAMLReader.Failure(
        message: "line \(key.line ?? 0): invalid map key; quote a value that begins with { or [",
        quotingMessage: "invalid map key: \(GoFormat.text(try value(of: key)))")
    }
    if name != key.text, warnings.count < YAMLWarning.maximumCount {
      let warning = YAMLWarning(kind: .changedKey(to: name), line: key.line ?? 0)
      if !warnings.contains(warning) { warnings.append(warning) }
    }
    return name
  }
}

extension YAMLNode {
  /// Creates the tree of a JSON value, without lines.
  init(json value: JSONValue) {
    switch value {
    case .string(let text): self.init(.scalar(text, isPlain: false), line: nil)
    case .array(let values): self.init(.sequence(values.map(YAMLNode.init(json:))), line: nil)
    case .object(let object):
      let pairs: [Pair] = object.map { (YAMLNode(json: .string($0.0)), YAMLNode(json: $0.1)) }
      self.init(.mapping(pairs), line: nil)
    default: self.init(value.text)
    }
  }
}
