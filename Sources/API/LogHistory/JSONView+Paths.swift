import JSONDocument
import KubernetesCore

/// Accessors for the views of kinds for which the catalogue generates none.
extension JSONView {
  package func text(_ path: String...) -> String { json.at(path: path)?.stringValue ?? "" }

  package func list(_ path: String...) -> [JSONValue] { json.at(path: path)?.arrayValue ?? [] }
}
