import JSONDocument
import KubernetesCore

extension ApplySchema {
  /// What keeps a configuration from fitting the schema: fields that are unknown, values of the wrong
  /// type, and keys of a list that are there twice. Nil where it fits.
  ///
  /// - Parameter allowsDuplicates: whether keys may be there twice, as in objects that are there already.
  package func mismatch(of value: JSONValue, allowsDuplicates: Bool = false) -> String? {
    var search = MismatchSearch(schema: self, allowsDuplicates: allowsDuplicates)
    search.check(value, root, .root, depth: 0)
    guard search.problems.count > 1 else { return search.problems.first }
    return "errors:\n" + search.problems.sorted().map { "  \($0)" }.joined(separator: "\n")
  }
}

private struct MismatchSearch {
  /// Where the search is: made a text only where there is something to say, as names may be very long.
  indirect enum Place {
    case root
    case below(Place, PathElement)

    var text: String {
      switch self {
      case .root: ""
      case .below(let outer, let element): outer.text + element.display
      }
    }
  }

  let schema: ApplySchema
  let allowsDuplicates: Bool
  private(set) var problems: [String] = []
  /// Of what may still be said: there may be very many values that don't fit.
  private var bytesLeft = 1 << 20

  init(schema: ApplySchema, allowsDuplicates: Bool) {
    self.schema = schema
    self.allowsDuplicates = allowsDuplicates
  }

  private mutating func add(_ place: Place, _ problem: @autoclosure () -> String) {
    guard bytesLeft > 0 else { return }
    let text = place.text + problem()
    bytesLeft -= text.utf8.count
    problems.append(text)
  }

  private mutating func wrong(
    _ place: Place, _ expected: String, got found: @autoclosure () -> String
  ) {
    add(place, ": expected \(expected), got \(found())")
  }

  mutating func check(_ value: JSONValue, _ id: ApplySchema.ID, _ place: Place, depth: Int) {
    guard depth < ApplySchema.maximumDepth else { return add(place, ": nested too deeply") }
    if value.isNull { return }
    let shown = { "&{\(GoFormat.text(value))}" }
    switch schema.kind(id) {
    case .string:
      if value.stringValue == nil {
        wrong(
          place, "string", got: "&value.valueUnstructured{Value:\(GoFormat.source(value))}")
      }
    case .boolean: if value.boolValue == nil { wrong(place, "boolean", got: shown()) }
    case .number:
      if value.doubleValue == nil {
        wrong(place, "numeric (int or float)", got: GoFormat.type(value))
      }
    case .scalar:
      if value.objectValue != nil || value.arrayValue != nil {
        wrong(place, "any scalar", got: shown())
      }
    case .leaf, .deduced: break
    case .atomicObject:
      guard value.objectValue != nil else { return wrong(place, "map", got: shown()) }
      if let content = schema.contents[id] { check(value, content, place, depth: depth + 1) }
    case .atomicList:
      guard let items = value.arrayValue else { return wrong(place, "list", got: shown()) }
      guard let content = schema.contents[id] else { return }
      for (index, item) in items.enumerated() {
        check(item, content, .below(place, .index(index)), depth: depth + 1)
      }
    case .object(let fields, let element):
      guard let object = value.objectValue else { return wrong(place, "map", got: shown()) }
      for (name, content) in object {
        let inner = Place.below(place, .field(name))
        guard let child = fields[name] ?? element else {
          // What else the object has is not looked at.
          return add(inner, ": field not declared in schema")
        }
        check(content, child, inner, depth: depth + 1)
      }
    case .set, .keyed:
      guard let items = value.arrayValue else { return wrong(place, "list", got: shown()) }
      checkElements(items, id, place, depth: depth)
    }
  }

  private mutating func checkElements(
    _ items: [JSONValue], _ id: ApplySchema.ID, _ place: Place, depth: Int
  ) {
    var seen: Set<PathElement> = []
    for (index, item) in items.enumerated() {
      if let problem = problem(ofElement: item, of: id) {
        return add(place, ": element \(index): \(problem)")
      }
      let element = schema.element(item, at: index, of: id)
      if !allowsDuplicates, !seen.insert(element).inserted {
        add(place, ": duplicate entries for key \(element.display)")
      }
      let content = schema.contents[id] ?? schema.child(element, of: id)
      check(item, content, .below(place, element), depth: depth + 1)
    }
  }

  /// Why an item can't be found again in its list.
  private func problem(ofElement item: JSONValue, of id: ApplySchema.ID) -> String? {
    guard case .keyed(let keys, _) = schema.kind(id) else {
      switch item {
      case .null: return "associative list without keys has an element that's an explicit null"
      case .object: return "associative list without keys has an element that's a map type"
      case .array: return "not supported: associative list with lists as elements"
      default: return nil
      }
    }
    if item.isNull { return "associative list with keys may not have a null element" }
    guard let members = item.objectValue else {
      return "associative list with keys may not have non-map elements"
    }
    if keys.contains(where: { members[$0.name] != nil || $0.defaultValue != nil }) { return nil }
    let names = keys.map { GoFormat.quoted($0.name) }.joined(separator: " ")
    return "associative list with keys has an element that omits all key fields [\(names)] (and "
      + "doesn't have default values for any key fields)"
  }
}
