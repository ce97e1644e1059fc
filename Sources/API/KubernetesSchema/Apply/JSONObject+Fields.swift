import JSONDocument

// Sets of fields in their form `FieldsV1`, as `FieldSet` writes them: a node without members is a member
// itself, one with members is so if `.` is among them, and they are in order.
extension JSONObject {
  private static let itself = "."

  /// Whether a node is a field of the set, and does not only lead to some.
  private var isMember: Bool { isEmpty || contains(Self.itself) }

  /// Whether all members of a set are there.
  func containsMembers(_ set: FieldSet) -> Bool {
    set.list.allSatisfy { child in
      guard case .object(let node)? = self[child.element.encoded] else { return false }
      return (node.isMember || !child.node.isMember) && node.containsMembers(child.node.children)
    }
  }

  /// Takes members out; what lies below them stays. What is not touched stays shared.
  ///
  /// - Returns: whether there were any of them.
  @discardableResult
  mutating func removeMembers(_ set: FieldSet) -> Bool {
    var isChanged = false
    // Each that goes by itself moves those behind it.
    var gone: Set<String> = []
    let hasMany = set.list.count > Self.fewMembers
    for child in set.list {
      let name = child.element.encoded
      guard case .object(var node)? = self[name] else { continue }
      let wasMember = node.isMember
      var isEdited = !node.isEmpty && node.removeMembers(child.node.children)
      let staysMember = wasMember && !child.node.isMember
      if wasMember, !staysMember {
        isEdited = true
        if !node.isEmpty { node[Self.itself] = nil }
      }
      guard isEdited else { continue }
      isChanged = true
      let leads = node.count > (node.contains(Self.itself) ? 1 : 0)
      if leads {
        self[name] = .object(node)
      } else if staysMember {
        self[name] = .object([:])
      } else if hasMany {
        gone.insert(name)
      } else {
        self[name] = nil
      }
    }
    if !gone.isEmpty { editAll { name, _ in !gone.contains(name) } }
    return isChanged
  }

  /// Adds members, each in its place.
  mutating func insertMembers(_ set: FieldSet) {
    guard set.list.count > Self.fewMembers else {
      for child in set.list { insertMember(child, encoded: child.element.encoded) }
      return
    }
    var missing: [FieldSet.Child] = []
    for child in set.list {
      let name = child.element.encoded
      if contains(name) { insertMember(child, encoded: name) } else { missing.append(child) }
    }
    if !missing.isEmpty { merge(missing[...]) }
  }

  /// Up to so many members are put in their places or taken out one by one.
  private static let fewMembers = 16

  private mutating func insertMember(_ child: FieldSet.Child, encoded name: String) {
    guard let present = self[name] else {
      insert(new: name, child.node.encodedNode, at: place(of: child.element))
      return
    }
    guard case .object(var node) = present else {
      self[name] = child.node.encodedNode
      return
    }
    let isMember = node.isMember || child.node.isMember
    node.insertMembers(child.node.children)
    if isMember, !node.isEmpty, !node.contains(Self.itself) {
      node.insert(new: Self.itself, .object([:]), at: 0)
    }
    self[name] = .object(node)
  }

  /// Adds many members that are not there, in order, in one pass over those that are.
  private mutating func merge(_ added: ArraySlice<FieldSet.Child>) {
    var added = added
    var result = JSONObject()
    result.reserveCapacity(count + added.count)
    func add(_ child: FieldSet.Child) {
      let name = child.element.encoded
      // Two that differ may be written alike: 1 and 1.0.
      if result.contains(name) {
        result.insertMember(child, encoded: name)
      } else {
        result.append(new: name, child.node.encodedNode)
      }
    }
    for (name, node) in self {
      if name != Self.itself, let element = PathElement(encoded: name) {
        while let child = added.first, PathElement.order(child.element, element) < 0 {
          add(child)
          added.removeFirst()
        }
      }
      result.append(new: name, node)
    }
    for child in added { add(child) }
    self = result
  }

  /// Before which member an element goes that is not there.
  private func place(of element: PathElement) -> Int {
    for position in 0..<count where keys[position] != Self.itself {
      guard let other = PathElement(encoded: keys[position]) else { continue }
      if PathElement.order(element, other) < 0 { return position }
    }
    return count
  }
}
