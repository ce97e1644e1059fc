import JSONDocument

/// The change of one value, in an object or in a file. Pure.
package struct FieldEdit: Sendable, Hashable {
  /// Keys, and the names or else the indexes of elements. Empty for a whole document.
  package var path: [String]
  package var old: JSONValue?
  package var new: JSONValue?

  /// The words that only the old value has.
  package var removedWords: Set<String> { Self.words(old).subtracting(Self.words(new)) }
  /// The words that only the new value has.
  package var addedWords: Set<String> { Self.words(new).subtracting(Self.words(old)) }

  /// Whether a manifest can declare the field, which the status and most metadata are not.
  package var isDeclarable: Bool {
    guard path.first == "metadata" else { return path.first != "status" }
    return ["labels", "annotations"].contains(path.dropFirst().first)
      && path.last != "kubectl.kubernetes.io/last-applied-configuration"
  }

  package static func all(from old: JSONValue?, to new: JSONValue?) -> [FieldEdit] {
    var found: [FieldEdit] = []
    _ = restoring(old, in: new) {
      found.append($0)
      return false
    }
    return found
  }

  /// Returns `new` with the chosen fields as they are in `old`.
  static func restoring(
    _ old: JSONValue?, in new: JSONValue?, at path: [String] = [],
    where isChosen: (FieldEdit) -> Bool
  ) -> JSONValue? {
    guard old != new else { return new }
    guard let before = members(of: old), let after = members(of: new),
      (old?.arrayValue == nil) == (new?.arrayValue == nil)
    else { return isChosen(FieldEdit(path: path, old: old, new: new)) ? old : new }
    let (olds, news) = (Dictionary(before) { $1 }, Dictionary(after) { $1 })
    var (object, elements): (JSONValue, [JSONValue]) = ([:], [])
    for key in after.map(\.0) + before.map(\.0).filter({ news[$0] == nil }) {
      guard let value = restoring(olds[key], in: news[key], at: path + [key], where: isChosen)
      else { continue }
      if new?.arrayValue == nil { object[key] = value } else { elements.append(value) }
    }
    return new?.arrayValue == nil ? object : .array(elements)
  }

  /// Returns the part of the edit that concerns a field; nil if it leaves the field alone.
  func narrowed(to field: [String]) -> FieldEdit? {
    if path.starts(with: field) { return self }
    guard field.starts(with: path) else { return nil }
    func member(_ value: JSONValue?) -> JSONValue? {
      field.dropFirst(path.count).reduce(value) { value, key in
        Self.members(of: value)?.first { $0.0 == key }?.1
      }
    }
    let part = FieldEdit(path: field, old: member(old), new: member(new))
    return part.old == part.new ? nil : part
  }

  /// Splits text at the characters with which tools join names, tags and URLs.
  static func words(in text: String) -> Set<String> {
    Set(text.split { !$0.isLetter && !$0.isNumber && $0 != "." && $0 != "_" }.map(String.init))
  }

  private static func words(_ value: JSONValue?) -> Set<String> {
    guard let value else { return [] }
    guard let members = members(of: value) else {
      return words(in: value.stringValue ?? value.text)
    }
    return members.reduce(into: []) { all, member in
      all.formUnion(words(member.1))
      if value.arrayValue == nil { all.formUnion(words(in: member.0)) }
    }
  }

  /// Returns nil for a scalar.
  private static func members(of value: JSONValue?) -> [(String, JSONValue)]? {
    if let object = value?.objectValue { return object.map { ($0.key, $0.value) } }
    guard let elements = value?.arrayValue else { return nil }
    let names = elements.compactMap { $0["name"]?.stringValue }
    let keys = Set(names).count == elements.count ? names : elements.indices.map { String($0) }
    return Array(zip(keys, elements))
  }
}
