import JSONDocument

/// One term of node affinity: all its expressions must hold.
package struct NodeTerm: Sendable {
  private var labels: [LabelSelector.Requirement] = []
  private var fields: [LabelSelector.Requirement] = []
  private var isEmpty = true

  package init(_ term: JSONValue) {
    func requirements(_ key: String) -> [LabelSelector.Requirement] {
      (term[key]?.arrayValue ?? []).map { expression in
        let selected: LabelSelector.Operator =
          switch expression["operator"]?.stringValue {
          case "NotIn": .notIn
          case "Exists": .exists
          case "DoesNotExist": .doesNotExist
          case "Gt": .greaterThan
          case "Lt": .lessThan
          default: .in
          }
        return LabelSelector.Requirement(
          key: expression["key"]?.stringValue ?? "", operator: selected,
          values: (expression["values"]?.arrayValue ?? []).compactMap(\.stringValue))
      }
    }
    labels = requirements("matchExpressions")
    fields = requirements("matchFields")
    isEmpty = labels.isEmpty && fields.isEmpty
  }

  /// An empty term matches no node.
  package func matches(name: String, labels: JSONObject) -> Bool {
    !isEmpty && self.labels.allSatisfy { $0.matches(labels) }
      && fields.allSatisfy { $0.matches(["metadata.name": .string(name)]) }
  }
}
