import JSONDocument

/// Fields that the API has, but that upstream takes no notice of by default: their features are
/// not on yet, or gone. What is new there is dropped; what an object has already stays.
enum DisabledFields {
  /// - Parameter paths: A star stands for each element of a list or each member of a map.
  static func drop(_ paths: [[String]], from object: inout JSONValue, old: JSONValue?) {
    var looked = ""
    var isSame = false
    for path in paths {
      if path[0] != looked {
        looked = path[0]
        let before = old?[looked]
        isSame = before.flatMap { object[looked]?.isIdentical(to: $0) } ?? false
      }
      if isSame { continue }
      guard has(object, path[...]), !(old.map { has($0, path[...]) } ?? false) else { continue }
      remove(from: &object, path[...])
    }
  }

  private static func has(_ value: JSONValue, _ path: ArraySlice<String>) -> Bool {
    guard let name = path.first else { return !value.isNull }
    let rest = path.dropFirst()
    guard name == "*" else { return value[name].map { has($0, rest) } ?? false }
    switch value {
    case .array(let elements): return elements.contains { has($0, rest) }
    case .object(let members): return members.values.contains { has($0, rest) }
    default: return false
    }
  }

  private static func remove(from value: inout JSONValue, _ path: ArraySlice<String>) {
    guard let name = path.first else { return }
    let rest = path.dropFirst()
    if name == "*" {
      switch value {
      case .array(var elements):
        value = .null
        for index in elements.indices { remove(from: &elements[index], rest) }
        value = .array(elements)
      case .object(var members):
        value = .null
        for position in 0..<members.count {
          members.edit(at: position) { remove(from: &$0, rest) }
        }
        value = .object(members)
      default: break
      }
      return
    }
    guard !rest.isEmpty, var member = value[name] else {
      value[name] = nil
      return
    }
    remove(from: &member, rest)
    // A lifecycle that only had a signal is none.
    let isGone = name == "lifecycle" && member.objectValue?.isEmpty == true
    value[name] = isGone ? nil : member
  }
}
