import JSONDocument
import KubernetesSchema

extension StructuralSchema {
  /// Whether the list type is `set` or `map`, for which CEL's `==` ignores the order of elements.
  var isUnorderedList: Bool { listType == "set" || listType == "map" }

  /// Returns whether two values are equal apart from the order of unordered lists at any depth.
  ///
  /// The recursion follows the schema, whose depth is bounded.
  func isEquivalent(_ left: JSONValue, _ right: JSONValue) -> Bool {
    switch (left, right) {
    case (.object(let members), .object(let others)):
      return members.count == others.count
        && members.allSatisfy { name, value in
          guard let other = others[name] else { return false }
          return member(name)?.isEquivalent(value, other) ?? (value == other)
        }
    case (.array(let elements), .array(let others)):
      guard elements.count == others.count else { return false }
      if isUnorderedList, Set(elements) == Set(others) { return true }
      // The elements of a set are atomic.
      guard listType != "set", let items else { return left == right }
      guard let counterpart = correlated(right) else {
        return zip(elements, others).allSatisfy { items.isEquivalent($0, $1) }
      }
      return elements.allSatisfy { element in
        counterpart(element).map { items.isEquivalent(element, $0) } ?? false
      }
    default: return left == right
    }
  }
}
