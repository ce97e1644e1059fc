import JSONDocument

extension FieldManager {
  /// `managedFields` of an object that one write made; nil where it set nothing that can be owned.
  func firstFields(of object: JSONValue, _ write: Write, ownedSpec: JSONValue? = nil)
    -> JSONValue?
  {
    let fields = fieldsOfCreation(object, ownedSpec: ownedSpec)
    guard !fields.isEmpty else { return nil }
    return .array([
      ManagedFields.encode(
        ManagedFields.Manager(
          name: write.manager, applies: false, apiVersion: write.apiVersion,
          subresource: write.subresource), apiVersion: write.apiVersion, time: write.time,
        fields: .object(fields))
    ])
  }

  /// What one write owns of an object that it made, as `fieldsV1`: what comparing the object with an
  /// empty one comes to, in one walk and without sets, since every creation needs it.
  ///
  /// - Parameter object: without `managedFields`.
  /// - Returns: An unread object. Nearly every create only stores its text.
  func fieldsOfCreation(_ object: JSONValue, ownedSpec: JSONValue? = nil) -> JSONObject {
    guard let members = object.objectValue else { return [:] }
    var writer = CreatedFields(schema: schema, ownedSpec: ownedSpec)
    writer.given(
      members, before: empty.objectValue ?? [:], schema.root, ignored: ignored,
      unowned: Self.unowned)
    guard !writer.hasPositions else { return [:] }
    return JSONValue(unreadObject: writer.output.bytes).objectValue ?? [:]
  }
}

/// Writes the `fieldsV1` of a new object as JSON text.
private struct CreatedFields: ~Copyable {
  let schema: ApplySchema
  let ownedSpec: JSONValue?
  var output = JSONOutput()
  /// Whether elements of a list lack their keys, so that who owns them can't be said.
  private(set) var hasPositions = false

  init(schema: ApplySchema, ownedSpec: JSONValue?) {
    self.schema = schema
    self.ownedSpec = ownedSpec
  }

  /// Writes the node of an object that the empty object has too, with the members `before`.
  ///
  /// - Returns: Whether the node has children.
  @discardableResult
  mutating func given(
    _ object: JSONObject, before: JSONObject, _ id: ApplySchema.ID, depth: Int = 0,
    ignored: FieldSet, unowned: FieldSet
  ) -> Bool {
    let fills = schema.fills[id] ?? [:]
    let open = output.count
    output.append(UInt8(ascii: "{"))
    for position in object.sortedPositions {
      let (name, value) = object.member(at: position)
      if depth == 0, let ownedSpec, name == "spec" {
        begin(field: name, in: open)
        output.append(ownedSpec)
        continue
      }
      guard let old = before[name] ?? fills[name] else {
        added(field: name, value, of: id, in: open, depth: depth, ignored, unowned)
        continue
      }
      let left = ignored[.field(name)]
      if left.isMember || old == value { continue }
      let nobody = unowned[.field(name)]
      let member = schema.member(name, of: id)
      let start = output.count
      begin(field: name, in: open)
      let isKept: Bool
      switch (schema.kind(member), value) {
      case (.object, .object(let object)) where !object.isEmpty,
        (.deduced, .object(let object)) where !object.isEmpty:
        isKept = given(
          object, before: old.objectValue ?? [:], member, depth: depth + 1,
          ignored: left.children, unowned: nobody.children)
      case (.set, .array(let items)) where !items.isEmpty,
        (.keyed, .array(let items)) where !items.isEmpty:
        // No field is filled with items.
        isKept = added(
          value, member, depth: depth + 1, left.children, nobody.children, isOwned: false)
      default:
        output.append(text: "{}")
        isKept = !nobody.isMember
      }
      if !isKept { output.truncate(to: start) }
    }
    let hasChildren = output.count > open + 1
    output.append(UInt8(ascii: "}"))
    return hasChildren
  }

  /// Writes the node of a value that is new altogether.
  ///
  /// - Parameter isOwned: Whether the value itself is owned, which `.` states beside its children.
  /// - Returns: Whether the node has children.
  @discardableResult
  private mutating func added(
    _ value: JSONValue, _ id: ApplySchema.ID, depth: Int, _ ignored: FieldSet, _ unowned: FieldSet,
    isOwned: Bool
  ) -> Bool {
    let open = output.count
    output.append(text: isOwned ? #"{".":{}"# : "{")
    let firstChild = output.count
    if depth < ApplySchema.maximumDepth {
      switch (schema.kind(id), value) {
      case (.object, .object(let object)), (.deduced, .object(let object)):
        for position in object.sortedPositions {
          let (name, value) = object.member(at: position)
          added(field: name, value, of: id, in: open, depth: depth, ignored, unowned)
        }
      case (.set, .array(let items)), (.keyed, .array(let items)):
        added(items: items, of: id, in: open, depth: depth)
      default: break
      }
    }
    let hasChildren = output.count > firstChild
    // A node without children has no `.` either.
    if !hasChildren { output.truncate(to: open + 1) }
    output.append(UInt8(ascii: "}"))
    return hasChildren
  }

  /// Writes a new member of an object of type `id`, whose node begins at the offset `open`.
  private mutating func added(
    field name: String, _ value: JSONValue, of id: ApplySchema.ID, in open: Int, depth: Int,
    _ ignored: FieldSet, _ unowned: FieldSet
  ) {
    let left = ignored.isEmpty ? FieldSet.Node() : ignored[.field(name)]
    if left.isMember { return }
    let nobody = unowned.isEmpty ? FieldSet.Node() : unowned[.field(name)]
    let start = output.count
    begin(field: name, in: open)
    var hasChildren = false
    switch value {
    case .object, .array:
      hasChildren = added(
        value, schema.member(name, of: id), depth: depth + 1, left.children, nobody.children,
        isOwned: !nobody.isMember)
    default: output.append(text: "{}")
    }
    if nobody.isMember && !hasChildren { output.truncate(to: start) }
  }

  /// Writes the elements of a new list. The paths of ignored and unowned fields enter no list.
  private mutating func added(items: [JSONValue], of id: ApplySchema.ID, in open: Int, depth: Int) {
    for (element, item) in schema.sortedElements(items, of: id) {
      if case .index = element { hasPositions = true }
      separate(in: open)
      output.append(member: element.encoded, isFirst: true)
      added(
        item, schema.child(element, of: id), depth: depth + 1, FieldSet(), FieldSet(), isOwned: true
      )
    }
  }

  private mutating func begin(field name: String, in open: Int) {
    separate(in: open)
    output.append(member: name, prefix: "f:")
  }

  private mutating func separate(in open: Int) {
    if output.count > open + 1 { output.append(UInt8(ascii: ",")) }
  }
}

extension ApplySchema {
  fileprivate typealias ListEntry = (element: PathElement, item: JSONValue)

  /// Returns a list's elements in order, each encoding once. A repeated element's item is null.
  fileprivate func sortedElements(_ items: [JSONValue], of id: ID) -> [ListEntry] {
    var entries: [ListEntry] = items.indices.map { (element(items[$0], at: $0, of: id), items[$0]) }
    guard entries.count > 1 else { return entries }
    let isInOrder = entries.indices.dropFirst().allSatisfy {
      PathElement.order(entries[$0 - 1].element, entries[$0].element) < 0
    }
    if !isInOrder {
      var groups = ElementGroups()
      for entry in entries { groups.add(entry.item, as: entry.element) }
      entries = groups.order.sorted { PathElement.order($0, $1) < 0 }.map { element -> ListEntry in
        let items = groups[element]
        return (element, items.count == 1 ? items[0] : JSONValue.null)
      }
    }
    if entries.allSatisfy({ $0.element.hasUniqueEncoding }) { return entries }
    // The last of equally encoded elements takes the position of the first.
    var positions: [ExactString: Int] = [:]
    var unique: [ListEntry] = []
    for entry in entries {
      let text = ExactString(entry.element.encoded)
      if let position = positions[text] {
        unique[position] = entry
      } else {
        positions[text] = unique.count
        unique.append(entry)
      }
    }
    return unique
  }
}

extension PathElement {
  /// False if the element may contain a double: 1.0 differs from 1 and has the same encoding.
  fileprivate var hasUniqueEncoding: Bool {
    func isExact(_ value: JSONValue) -> Bool {
      switch value {
      case .null, .bool, .int, .string: true
      case .double, .array, .object: false
      }
    }
    switch self {
    case .field, .index: return true
    case .key(let pairs): return pairs.allSatisfy { isExact($0.value) }
    case .value(let value): return isExact(value)
    }
  }
}
