import JSONDocument

/// Applies the change from `base` to `target` to an object that may have changed since `base`.
///
/// Maps merge by key and lists of named elements by name. Any other list is one value.
package struct ThreeWayMerge {
  package static let lastApplied: String = "kubectl.kubernetes.io/last-applied-configuration"

  /// The maps for which absent means empty.
  private static let optionalMaps: Set<String> = [
    "labels", "annotations", "data", "binaryData", "nodeSelector", "matchLabels",
  ]

  /// The merged object. A field in conflict has the value of `target`, unless `keepsCurrent` is set.
  package private(set) var result: JSONValue = .null
  /// The paths that `target` and `current` both changed, to different values.
  package private(set) var conflicts: [String] = []
  private let keepsCurrent: Bool

  package init(base: JSONValue, target: JSONValue, current: JSONValue, keepsCurrent: Bool = false) {
    self.keepsCurrent = keepsCurrent
    result = merge(base, target, current, key: "", path: "") ?? .null
  }

  private mutating func merge(
    _ base: JSONValue?, _ target: JSONValue?, _ current: JSONValue?, key: String, path: String
  ) -> JSONValue? {
    if base == target || current == target { return current }
    if current == base { return target }
    if key == Self.lastApplied { return mergeLastApplied(base, target, current) }
    let absent: JSONValue? = Self.optionalMaps.contains(key) ? .object(JSONObject()) : nil
    switch (base ?? absent, target ?? absent, current ?? absent) {
    case (.object(let base)?, .object(let target)?, .object(var merged)?):
      for key in Array(target.keys) + base.keys.filter({ !target.contains($0) }) {
        merged[key] = merge(
          base[key], target[key], merged[key], key: key, path: Self.path(path, key))
      }
      return merged.isEmpty && absent != nil ? nil : .object(merged)
    case (.array(let base)?, .array(let target)?, .array(let current)?)
    where [base, target, current].allSatisfy(Self.isNamed):
      return .array(mergeNamed(base, target, current, path: path))
    default:
      conflicts.append(path)
      return keepsCurrent ? current : target
    }
  }

  /// Keeps the order of `current`. A restored element follows its predecessor in `target`.
  private mutating func mergeNamed(
    _ base: [JSONValue], _ target: [JSONValue], _ current: [JSONValue], path: String
  ) -> [JSONValue] {
    var merged = current
    var next = 0
    let targetNames = target.map(Self.name)
    for name in targetNames + base.map(Self.name).filter({ !targetNames.contains($0) }) {
      let index = merged.firstIndex { Self.name($0) == name }
      let element = merge(
        base.first { Self.name($0) == name }, target.first { Self.name($0) == name },
        index.map { merged[$0] }, key: "", path: "\(path)[\(name)]")
      if let index { merged.remove(at: index) }
      let position = index ?? min(next, merged.count)
      if let element {
        merged.insert(element, at: position)
        next = position + 1
      }
    }
    return merged
  }

  /// Every `kubectl apply` rewrites this annotation, so it merges as the object that it holds. Its
  /// conflicts repeat those of the object itself and are not reported.
  private func mergeLastApplied(
    _ base: JSONValue?, _ target: JSONValue?, _ current: JSONValue?
  ) -> JSONValue? {
    let objects = [base, target, current].compactMap { value in
      value?.stringValue.flatMap { try? JSONValue(parsing: $0) }
    }
    guard objects.count == 3 else { return current }
    let merge = ThreeWayMerge(
      base: objects[0], target: objects[1], current: objects[2], keepsCurrent: keepsCurrent)
    return .string(merge.result.text + "\n")
  }

  private static func name(_ element: JSONValue) -> String { element["name"]?.stringValue ?? "" }

  private static func isNamed(_ elements: [JSONValue]) -> Bool {
    let names = Set(elements.map(name))
    return names.count == elements.count && !names.contains("")
  }

  private static func path(_ parent: String, _ key: String) -> String {
    if key.contains(".") || key.contains("/") { return "\(parent)[\(key)]" }
    return parent.isEmpty ? key : "\(parent).\(key)"
  }
}
