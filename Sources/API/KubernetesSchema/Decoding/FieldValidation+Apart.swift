import JSONDocument

extension FieldValidation {
  /// Whether a member lies within one that upstream's decoder hands to the type's own reader, which says
  /// nothing of what stands there twice: a schema in a schema, or a value of any form.
  ///
  /// - Parameter path: as problems name it, e.g. `spec.ports[0].name`.
  public static func isReadApart(
    _ path: String, of object: JSONValue, typeName: String, catalogue: Catalogue = .shared
  ) -> Bool {
    guard let type = catalogue.type(typeName) else { return false }
    let plan =
      catalogue === Catalogue.shared
      ? FieldPlan.shared : FieldPlan(catalogue, Emission(catalogue))
    var node = FieldPlan.Node(shape: .object, link: Int32(type.id.index))
    var value = object
    // Each step begins with its sign.
    var rest = ("." + path).utf8[...]
    while !rest.isEmpty {
      let link = Int(node.link)
      switch node.shape {
      case .schemaOrAny, .any, .anyObject: return true
      case .object:
        let name = rest.dropFirst().prefix { $0 != UInt8(ascii: ".") && $0 != UInt8(ascii: "[") }
        let key = String(Substring(name))
        guard let index = catalogue.types[link].positions[key] else { return false }
        node = plan.nodes[Int(plan.members[link][index].node)]
        value = value[key] ?? .null
        rest = rest[name.endIndex...]
      case .map:
        // Keys may have such signs as well: the longest that is there counts.
        let text = rest.dropFirst()
        var found: (key: String, value: JSONValue)?
        for (key, member) in value.objectValue ?? [:]
        where key.utf8.count >= found?.key.utf8.count ?? 0 && text.starts(with: key.utf8) {
          let next = text.dropFirst(key.utf8.count).first
          if next == nil || next == UInt8(ascii: ".") || next == UInt8(ascii: "[") {
            found = (key, member)
          }
        }
        guard let found else { return false }
        node = plan.nodes[link]
        value = found.value
        rest = text.dropFirst(found.key.utf8.count)
      case .list:
        guard let end = rest.firstIndex(of: UInt8(ascii: "]")),
          let index = Int(Substring(rest[..<end].dropFirst())),
          let elements = value.arrayValue, elements.indices.contains(index)
        else { return false }
        node = plan.nodes[link]
        value = elements[index]
        rest = rest[end...].dropFirst()
      default: return false
      }
    }
    return false
  }
}
