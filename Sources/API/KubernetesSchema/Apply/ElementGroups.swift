import JSONDocument

/// The items of a list by the element that each is: more than one only in lists that break their own rule.
struct ElementGroups {
  /// Each element once, as it first came.
  private(set) var order: [PathElement] = []
  private var lists: [[JSONValue]] = []
  /// Where an element is in the order; only for many of them, as most lists are compared sooner than hashed.
  private var places: [PathElement: Int] = [:]

  private static let indexThreshold = 12

  private func place(of element: PathElement) -> Int? {
    order.count > Self.indexThreshold ? places[element] : order.firstIndex(of: element)
  }

  /// None where the list lacks the element.
  subscript(element: PathElement) -> [JSONValue] { place(of: element).map { lists[$0] } ?? [] }

  mutating func add(_ item: JSONValue, as element: PathElement) {
    if let place = place(of: element) {
      lists[place].append(item)
      return
    }
    order.append(element)
    lists.append([item])
    if order.count == Self.indexThreshold + 1 {
      for (place, element) in order.enumerated() { places[element] = place }
    } else if order.count > Self.indexThreshold {
      places[element] = order.count - 1
    }
  }
}

extension ApplySchema {
  func grouped(_ items: [JSONValue], _ id: ID) -> ElementGroups {
    var groups = ElementGroups()
    for (index, item) in items.enumerated() {
      groups.add(item, as: element(item, at: index, of: id))
    }
    return groups
  }
}
