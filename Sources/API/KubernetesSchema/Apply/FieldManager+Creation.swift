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
  func fieldsOfCreation(_ object: JSONValue, ownedSpec: JSONValue? = nil) -> JSONObject {
    guard let members = object.objectValue else { return [:] }
    var walk = CreatedFields(schema: schema, ownedSpec: ownedSpec)
    let fields = walk.given(
      members, before: empty.objectValue ?? [:], schema.root, ignored: ignored,
      unowned: Self.unowned)
    return walk.hasPositions ? [:] : fields
  }
}

private struct CreatedFields {
  let schema: ApplySchema
  let ownedSpec: JSONValue?
  /// Whether elements of a list lack their keys, so that who owns them can't be said.
  private(set) var hasPositions = false

  init(schema: ApplySchema, ownedSpec: JSONValue?) {
    self.schema = schema
    self.ownedSpec = ownedSpec
  }

  private static let itself = "."

  /// Members of an object that was there, empty or with `before`.
  mutating func given(
    _ object: JSONObject, before: JSONObject, _ id: ApplySchema.ID, depth: Int = 0,
    ignored: FieldSet, unowned: FieldSet
  ) -> JSONObject {
    let fills = schema.fills[id] ?? [:]
    var result = JSONObject()
    for position in object.sortedPositions {
      let (name, value) = (object.keys[position], object.values[position])
      if depth == 0, let ownedSpec, name == "spec" {
        result.append(new: "f:spec", ownedSpec)
        continue
      }
      let element = PathElement.field(name)
      let left = ignored[element]
      if left.isMember { continue }
      let nobody = unowned[element]
      let member = schema.member(name, of: id)
      var children = JSONObject()
      var isOwned = false
      if let old = before[name] ?? fills[name] {
        if old == value { continue }
        switch (schema.kind(member), value) {
        case (.object, .object(let object)) where !object.isEmpty,
          (.deduced, .object(let object)) where !object.isEmpty:
          children = given(
            object, before: old.objectValue ?? [:], member, depth: depth + 1,
            ignored: left.children, unowned: nobody.children)
        case (.set, .array(let items)) where !items.isEmpty,
          (.keyed, .array(let items)) where !items.isEmpty:
          // No field is filled with items.
          children = added(
            value, member, depth: depth + 1, ignored: left.children, unowned: nobody.children)
        default: isOwned = true
        }
      } else {
        children = added(
          value, member, depth: depth + 1, ignored: left.children, unowned: nobody.children)
        isOwned = true
      }
      isOwned = isOwned && !nobody.isMember
      if !isOwned && children.isEmpty { continue }
      result.append(new: "f:" + name, Self.node(isOwned: isOwned, children))
    }
    return result
  }

  /// What lies below a value that is new altogether.
  ///
  /// - Parameter isOwned: whether the value itself is owned as well, which is said beside what lies below it.
  private mutating func added(
    _ value: JSONValue, _ id: ApplySchema.ID, depth: Int, ignored: FieldSet = FieldSet(),
    unowned: FieldSet = FieldSet(), isOwned: Bool = false
  ) -> JSONObject {
    var result = JSONObject()
    func begin(_ count: Int) {
      result.reserveCapacity(count + 1)
      if isOwned { result.append(new: Self.itself, .object([:])) }
    }
    guard depth < ApplySchema.maximumDepth else { return result }
    func add(_ element: PathElement, _ value: JSONValue?, _ member: ApplySchema.ID) {
      let left = ignored.isEmpty ? FieldSet.Node() : ignored[element]
      if left.isMember { return }
      let nobody = unowned.isEmpty ? FieldSet.Node() : unowned[element]
      let children =
        value.map {
          added(
            $0, member, depth: depth + 1, ignored: left.children, unowned: nobody.children,
            isOwned: !nobody.isMember)
        } ?? [:]
      if nobody.isMember && children.isEmpty { return }
      let node = JSONValue.object(children)
      if case .field = element {
        result.append(new: element.encoded, node)
      } else {
        if case .index = element { hasPositions = true }
        // Items that differ may be written alike: 1 and 1.0.
        result[element.encoded] = node
      }
    }
    switch (schema.kind(id), value) {
    case (.object, .object(let object)), (.deduced, .object(let object)):
      begin(object.count)
      for position in object.sortedPositions {
        let name = object.keys[position]
        add(.field(name), object.values[position], schema.member(name, of: id))
      }
    case (.set, .array(let items)), (.keyed, .array(let items)):
      begin(items.count)
      let elements = items.indices.map { schema.element(items[$0], at: $0, of: id) }
      let isInOrder = elements.indices.dropFirst().allSatisfy {
        PathElement.order(elements[$0 - 1], elements[$0]) < 0
      }
      if isInOrder {
        // As most lists are, in which nothing has to be looked for then.
        for (element, item) in zip(elements, items) {
          add(element, item, schema.child(element, of: id))
        }
        break
      }
      let groups = schema.grouped(items, id)
      for element in groups.order.sorted(by: { PathElement.order($0, $1) < 0 }) {
        let items = groups[element]
        add(element, items.count == 1 ? items[0] : nil, schema.child(element, of: id))
      }
    default: break
    }
    // A field below which there is nothing is written without any members.
    return isOwned && result.count == 1 ? JSONObject() : result
  }

  private static func node(isOwned: Bool, _ children: JSONObject) -> JSONValue {
    guard isOwned, !children.isEmpty else { return .object(children) }
    var node = JSONObject()
    node.reserveCapacity(children.count + 1)
    node.append(new: itself, .object([:]))
    for (name, value) in children { node.append(new: name, value) }
    return .object(node)
  }
}
