import JSONDocument
import KubernetesCore

// Admission policies and what binds them.
extension TablePrinter {
  /// - Parameter rules: the member of its spec that says what it does.
  static func policy(_ row: Row, _ rules: String) -> [JSONValue] {
    let kind = row.object.at("spec", "paramKind")
    let parameters =
      kind.map { "\($0["apiVersion"]?.stringValue ?? "")/\($0["kind"]?.stringValue ?? "")" }
    return [
      .string(row.name), JSONValue(row.list("spec", rules).count),
      .string(parameters ?? "<unset>"), .string(row.age),
    ]
  }

  static let policyBinding: Printer = { row in
    let reference = row.object.at("spec", "paramRef")
    var parameters = "<unset>"
    if let name = reference?["name"]?.stringValue, !name.isEmpty {
      let namespace = reference?["namespace"]?.stringValue ?? ""
      // Whether the kind has namespaces can't be told from here.
      parameters = "\(namespace.isEmpty ? "*" : namespace)/\(name)"
    } else if let selector = reference?["selector"] {
      parameters = GoFormat.text(selector: selector)
    }
    return [
      .string(row.name), .string(row.string("spec", "policyName")), .string(parameters),
      .string(row.age),
    ]
  }
}
