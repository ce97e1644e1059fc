extension Dictionary where Value == Int {
  /// Adds to a count, and removes the key when the count reaches zero.
  mutating func adjust(_ key: Key, by amount: Int) {
    let count = self[key, default: 0] + amount
    self[key] = count == 0 ? nil : count
  }
}

extension Dictionary where Value: SetAlgebra {
  /// Removes an element from a set, and the key when the set becomes empty.
  mutating func remove(_ element: Value.Element, under key: Key) {
    self[key]?.remove(element)
    if self[key]?.isEmpty == true { self[key] = nil }
  }
}
