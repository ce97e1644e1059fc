import JSONDocument
import KubernetesCore

extension StrategicMergePatch.Engine {
  /// What pairs up elements: the value of the merge key, or the value itself.
  private func identity(_ element: JSONValue, _ mergeKey: String?) -> String? {
    guard let mergeKey else { return GoFormat.text(element) }
    return element[mergeKey].map { GoFormat.text($0) }
  }

  /// Where the first element of each identity stands.
  private func positions(_ list: [JSONValue], _ mergeKey: String?) -> [String: Int] {
    var result: [String: Int] = [:]
    for (position, element) in list.enumerated() {
      if let value = identity(element, mergeKey), result[value] == nil { result[value] = position }
    }
    return result
  }

  private func required(_ element: JSONValue, _ mergeKey: String) throws(PatchError) -> String {
    guard let value = element[mergeKey] else {
      throw .directive(
        "map: \(GoFormat.text(element)) does not contain declared merge key: \(mergeKey)")
    }
    return GoFormat.text(value)
  }

  /// Whether what lists hold are objects.
  ///
  /// - Throws: where they hold values of several types.
  private func holdsObjects(_ lists: [JSONValue]...) throws(PatchError) -> Bool {
    let elements = lists.joined()
    guard let first = elements.first else { return false }
    if first.arrayValue != nil { throw .directive("lists of lists are not supported") }
    let type = GoFormat.type(first)
    guard elements.allSatisfy({ GoFormat.type($0) == type }) else {
      throw .directive(
        "list element types are not identical: "
          + GoFormat.text(.array(lists.map { .array($0) })))
    }
    return first.objectValue != nil
  }

  private func wrongType(_ value: JSONValue, expected: String) -> PatchError {
    let type = value.isNull ? "%!s(<nil>)" : GoFormat.type(value)
    return .directive("expected a \(expected), but received a \(type)")
  }

  /// - Throws: where a value is there that is none.
  private func list(_ value: JSONValue?) throws(PatchError) -> [JSONValue]? {
    guard let value else { return nil }
    guard let elements = value.arrayValue else {
      throw wrongType(value, expected: "[]interface {}")
    }
    return elements
  }

  /// Merges a list whose patch strategy is `merge`.
  func mergeList(
    _ original: [JSONValue], _ patch: [JSONValue], field: FieldInfo?, deletes: Bool,
    ordered: Bool = true
  ) throws(PatchError) -> (elements: [JSONValue], original: [JSONValue]) {
    if original.isEmpty && patch.isEmpty { return (original, original) }
    guard try holdsObjects(original, patch) else {
      var merged = original
      if deletes {
        let gone = Set(patch.map { GoFormat.text($0) })
        merged.removeAll { gone.contains(GoFormat.text($0)) }
        return (merged, original)
      }
      var seen: Set<String> = []
      merged = (original + patch).filter { seen.insert(GoFormat.text($0)).inserted }
      guard ordered else { return (merged, original) }
      return (order(merged, by: patch, server: original, mergeKey: nil), original)
    }
    guard let mergeKey = field?.mergeKey else {
      throw .directive("cannot merge lists without merge key for struct")
    }
    let (remaining, changes) = try applySpecialElements(original, patch, mergeKey: mergeKey)
    var merged = remaining
    var positions = positions(remaining, mergeKey)
    let type = elementType(of: field)
    for change in changes {
      let value = try required(change, mergeKey)
      guard case .object(let changed) = change else { continue }
      if let position = positions[value], case .object(let existing) = merged[position] {
        merged[position] = .object(try mergeMap(existing, changed, type: type))
      } else {
        positions[value] = merged.count
        merged.append(change)
      }
    }
    guard ordered else { return (merged, remaining) }
    return (order(merged, by: changes, server: remaining, mergeKey: mergeKey), remaining)
  }

  /// Takes out elements with `$patch: delete`, and everything for `$patch: replace`.
  private func applySpecialElements(
    _ original: [JSONValue], _ patch: [JSONValue], mergeKey: String
  ) throws(PatchError) -> (original: [JSONValue], patch: [JSONValue]) {
    var gone: Set<String> = []
    var changes: [JSONValue] = []
    var replaces = false
    for element in patch {
      guard case .object(let members) = element else { continue }
      guard let directive = members[StrategicMergePatch.patchDirective] else {
        changes.append(element)
        continue
      }
      switch directive {
      case "delete": gone.insert(try required(element, mergeKey))
      // What else the element says is lost.
      case "replace": replaces = true
      case "merge":
        throw .directive("merging lists cannot yet be specified in the patch")
      default:
        throw .directive(
          "unknown patch type: \(GoFormat.text(directive)) in map: \(GoFormat.text(element))")
      }
    }
    // The new list is not merged, so elements with the same key all stay.
    if replaces { return (changes, []) }
    guard !gone.isEmpty else { return (original, changes) }
    return (original.filter { !(identity($0, mergeKey).map(gone.contains) ?? false) }, changes)
  }

  /// Merges lists for which the patch gives an order, and takes both out of the patch.
  func mergeOrderedLists(
    into original: inout JSONObject, patch: inout JSONObject, type: TypeInfo?
  ) throws(PatchError) {
    let prefix = StrategicMergePatch.setElementOrderPrefix
    for (key, directive) in patch where key.hasPrefix(prefix) {
      patch[key] = nil
      let name = String(key.dropFirst(prefix.count))
      let wanted = try list(directive) ?? []
      let existing = try list(original[name])
      let changes = try list(patch[name])
      let field = type?.field(name)
      if let type, field == nil {
        let last = type.name.split(separator: ".").last ?? ""
        throw .directive(
          "unable to find api field in struct \(last) for the json field \(GoFormat.quoted(name))")
      }
      let mergeKey = field?.mergeKey
      if let changes { try check(changes, follow: wanted, mergeKey: mergeKey) }
      patch[name] = nil
      let deleteKey = StrategicMergePatch.deleteFromPrimitiveListPrefix + name
      var merged: [JSONValue]
      switch (existing, changes) {
      case (let existing?, let changes?):
        merged = try mergeList(existing, changes, field: field, deletes: false, ordered: false)
          .elements
      case (let existing?, nil): merged = existing
      case (nil, let changes?):
        merged = withoutDirectives(.array(changes))?.arrayValue ?? []
      case (nil, nil): continue
      }
      if let gone = patch[deleteKey]?.arrayValue {
        merged = try mergeList(merged, gone, field: field, deletes: true).elements
        patch[deleteKey] = nil
      }
      if let mergeKey, !merged.isEmpty { try checkKeys(of: wanted, mergeKey) }
      original[name] = .array(
        order(merged, by: wanted, server: existing ?? [], mergeKey: mergeKey))
    }
  }

  /// What an order is given by has to be there in each of its elements.
  private func checkKeys(of wanted: [JSONValue], _ mergeKey: String) throws(PatchError) {
    for (index, element) in wanted.enumerated() where element.objectValue == nil {
      throw .directive("value for key \(index) is not a map")
    }
    for element in wanted { _ = try required(element, mergeKey) }
  }

  /// Elements of the patch, apart from deletions, must stand in the wanted order, if there is any.
  private func check(_ changes: [JSONValue], follow wanted: [JSONValue], mergeKey: String?)
    throws(PatchError)
  {
    if wanted.isEmpty { return }
    func key(_ element: JSONValue) throws(PatchError) -> String {
      guard let mergeKey else { return GoFormat.text(element) }
      guard element.objectValue != nil else {
        throw wrongType(element, expected: "map[string]interface {}")
      }
      return try required(element, mergeKey)
    }
    var position = 0
    for element in changes where element[StrategicMergePatch.patchDirective] != "delete" {
      // Once for each element, which may be large, and not for each place that it is compared with.
      let own = position < wanted.count ? try key(element) : ""
      while position < wanted.count, try own != key(wanted[position]) { position += 1 }
      guard position < wanted.count else {
        throw .directive(
          "The order in patch list:\n\(GoFormat.text(.array(changes)))\n doesn't match "
            + "$setElementOrder list:\n\(GoFormat.text(.array(wanted)))\n")
      }
      position += 1
    }
  }

  /// Elements that the patch names take the patch's order, the rest keeps the server's; where a
  /// pair of both kinds is known to the server its order decides, else the patch's goes first.
  private func order(
    _ merged: [JSONValue], by wanted: [JSONValue], server: [JSONValue], mergeKey: String?
  ) -> [JSONValue] {
    let wantedPositions = positions(wanted, mergeKey)
    let serverPositions = positions(server, mergeKey)
    var named: [(element: JSONValue, key: String, rank: Int)] = []
    var rest: [(element: JSONValue, key: String, rank: Int)] = []
    for element in merged {
      let key = identity(element, mergeKey) ?? ""
      if let rank = wantedPositions[key] {
        named.append((element, key, rank))
      } else {
        rest.append((element, key, serverPositions[key] ?? Int.max))
      }
    }
    // Swift's sort is stable.
    named.sort { $0.rank < $1.rank }
    rest.sort { $0.rank < $1.rank }
    var result: [JSONValue] = []
    result.reserveCapacity(merged.count)
    var left = rest.startIndex
    var right = named.startIndex
    while left < rest.endIndex, right < named.endIndex {
      if let before = serverPositions[rest[left].key],
        let after = serverPositions[named[right].key], before < after
      {
        result.append(rest[left].element)
        left += 1
      } else {
        result.append(named[right].element)
        right += 1
      }
    }
    return result + rest[left...].map(\.element) + named[right...].map(\.element)
  }
}
