/// JSON merge patch, RFC 7386, but for objects in lists: there null is no member either, as in the API of
/// Kubernetes.
public enum MergePatch {
  /// Members of `patch` replace those of `document`; null removes; anything but an object
  /// replaces the whole.
  public static func apply(_ patch: JSONValue, to document: JSONValue) -> JSONValue {
    guard case .object(let changes) = patch else { return withoutNullMembers(patch) ?? patch }
    var result: JSONObject = [:]
    if case .object(let object) = document { result = object }
    var removed: [String] = []
    for (key, change) in changes {
      if change.isNull {
        removed.append(key)
      } else {
        result[key] = apply(change, to: result[key] ?? .null)
      }
    }
    result.remove(removed)
    return .object(result)
  }

  /// A value whose objects lack what is null in them; elements of lists stay. Nil where no object has such a
  /// member, as hardly any has: then nothing is copied.
  private static func withoutNullMembers(_ value: JSONValue) -> JSONValue? {
    switch value {
    case .array(let elements):
      var changed: [JSONValue]?
      for (index, element) in elements.enumerated() {
        guard let element = withoutNullMembers(element) else { continue }
        if changed == nil { changed = elements }
        changed?[index] = element
      }
      return changed.map(JSONValue.array)
    case .object(let members):
      var changed: JSONObject?
      var removed: [String] = []
      for (key, member) in members {
        if member.isNull {
          removed.append(key)
        } else if let member = withoutNullMembers(member) {
          if changed == nil { changed = members }
          changed?[key] = member
        }
      }
      guard changed != nil || !removed.isEmpty else { return nil }
      var result = changed ?? members
      result.remove(removed)
      return .object(result)
    default: return nil
    }
  }

  /// The smallest merge patch that turns `old` into `new`. Since null means removal, members that
  /// are null in `new` can't be told from absent ones.
  public static func difference(from old: JSONValue, to new: JSONValue) -> JSONValue {
    guard case .object(let before) = old, case .object(let after) = new else { return new }
    var changes: JSONObject = [:]
    for (key, value) in after {
      guard let previous = before[key] else {
        changes[key] = value
        continue
      }
      if previous == value { continue }
      changes[key] = difference(from: previous, to: value)
    }
    for key in before.keys where after[key] == nil { changes[key] = .null }
    return .object(changes)
  }
}
