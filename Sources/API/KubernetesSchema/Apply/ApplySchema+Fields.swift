import JSONDocument

extension ApplySchema {
  /// The fields that a configuration gives a value to.
  func fields(of value: JSONValue) -> FieldSet { node(value, root, depth: 0).children }

  private func node(_ value: JSONValue, _ id: ID, depth: Int) -> FieldSet.Node {
    guard depth < Self.maximumDepth else { return FieldSet.Node(isMember: true) }
    let kind = kind(id)
    switch (kind, value) {
    case (.object, .object(let object)), (.deduced, .object(let object)):
      var children: [FieldSet.Child] = []
      for (name, content) in object {
        var child = node(content, member(name, of: id), depth: depth + 1)
        let isEmpty = content.isNull || content.objectValue?.isEmpty == true
        if isEmpty || !isNamed(name, in: id) { child.isMember = true }
        if !child.isEmpty { children.append(FieldSet.Child(element: .field(name), node: child)) }
      }
      return FieldSet.Node(children: FieldSet(children))
    case (.keyed, .array(let items)), (.set, .array(let items)):
      let groups = grouped(items, id)
      let children = groups.order.map { element in
        let items = groups[element]
        var child = FieldSet.Node()
        if items.count == 1 {
          child = node(items[0], self.child(element, of: id), depth: depth + 1)
        }
        child.isMember = true
        return FieldSet.Child(element: element, node: child)
      }
      return FieldSet.Node(children: FieldSet(children))
    case (.object, .null), (.keyed, .null), (.set, .null): return FieldSet.Node()
    default: return FieldSet.Node(isMember: true)
    }
  }
}
