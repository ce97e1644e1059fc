import JSONDocument

/// What to write of a status that others write to as well: only what differs, so that theirs stays as it
/// is by then. A strategic merge patch. Pure.
enum StatusPatch {
  /// Lists that the API merges by a key: what is left out of a patch stays in them.
  private static let mergeKeys = [
    "addresses": "type", "conditions": "type", "hostIPs": "ip", "podIPs": "ip",
  ]

  /// Objects that are written as a whole: of others what is left out of a patch stays.
  private static let wholes: Set = ["allocatedResources", "resources"]

  /// - Parameter old: the status that `new` was made from.
  static func make(from old: JSONValue?, to new: JSONValue) -> JSONValue {
    var patch: JSONObject = [:]
    for (name, value) in new.objectValue ?? [:] where old?[name] != value {
      patch[name] = mergeKeys[name].map { list(name, from: old?[name], to: value, key: $0) } ?? value
      if wholes.contains(name), old?[name] != nil { patch[name]?["$patch"] = "replace" }
    }
    return .object(patch)
  }

  private static func list(_ name: String, from old: JSONValue?, to new: JSONValue, key: String)
    -> JSONValue
  {
    let (before, after) = (old?.arrayValue ?? [], new.arrayValue ?? [])
    // A merge would join two InternalIPs, and does not keep the order of the IP families.
    if name != "conditions", !before.isEmpty, after.count > 1 {
      return .array(after + [["$patch": "replace"]])
    }
    var elements: [JSONValue] = []
    for element in after {
      let known = before.first { $0[key] == element[key] }
      if known == element { continue }
      var changed = element
      for (name, _) in known?.objectValue ?? [:] where element[name] == nil {
        changed[name] = .null
      }
      elements.append(changed)
    }
    for element in before where !after.contains(where: { $0[key] == element[key] }) {
      elements.append(["$patch": "delete", key: element[key] ?? .null])
    }
    return .array(elements)
  }
}
