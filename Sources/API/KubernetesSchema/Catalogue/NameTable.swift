/// Numbers of names that are there from the start, such as the fields of a type.
///
/// They are found by their length and three of their letters, in a fraction of the time that a dictionary takes to
/// hash a text: nobody can add names that would all stand in one place.
struct NameTable: Sendable {
  private var names: [String] = []
  private var numbers: [Int] = []
  /// Places in both lists, one higher, or 0; a power of two of them, and twice as many as there are names.
  private var slots: [UInt16] = []

  private static func hash(_ name: String) -> Int {
    name.utf8.withContiguousStorageIfAvailable { letters in
      guard let first = letters.first, let last = letters.last else { return 0 }
      return letters.count &* 7 &+ Int(first) &* 31 &+ Int(last) &* 101
        &+ Int(letters[letters.count / 2]) &* 17
    } ?? 0
  }

  /// Of a name that is there, or of a place for it.
  private func slot(of name: String) -> Int {
    var slot = Self.hash(name) & (slots.count - 1)
    while slots[slot] != 0, names[Int(slots[slot]) - 1] != name {
      slot = (slot + 1) & (slots.count - 1)
    }
    return slot
  }

  subscript(name: String) -> Int? {
    guard !slots.isEmpty else { return nil }
    let place = slots[slot(of: name)]
    return place == 0 ? nil : numbers[Int(place) - 1]
  }

  /// Adds a name, or gives one that is there another number.
  mutating func set(_ name: String, _ number: Int) {
    if !slots.isEmpty, case let place = slots[slot(of: name)], place != 0 {
      numbers[Int(place) - 1] = number
      return
    }
    names.append(name)
    numbers.append(number)
    if slots.count < 2 * names.count {
      slots = Array(repeating: 0, count: max(4, 2 * slots.count))
      for (place, name) in names.dropLast().enumerated() {
        slots[slot(of: name)] = UInt16(place + 1)
      }
    }
    slots[slot(of: name)] = UInt16(names.count)
  }
}
