/// What is gathered until it is complete, e.g. the members of objects that are being read, those of the
/// innermost last.
///
/// Unlike an array it has one owner by its type, and gives its last elements away without a copy.
struct Gathered<Element>: ~Copyable {
  /// Room for `capacity` elements, of which `count` are there.
  private var start: UnsafeMutablePointer<Element>?
  private var capacity = 0
  private(set) var count = 0

  private static var firstCapacity: Int { 32 }

  deinit {
    start?.deinitialize(count: count)
    start?.deallocate()
  }

  /// Valid until anything is added or taken away.
  subscript(position: Int) -> UnsafeMutablePointer<Element> {
    precondition(position >= 0 && position < count, "index \(position) is out of range")
    guard let start else { preconditionFailure("a non-empty collection must have storage") }
    return start + position
  }

  private mutating func grow(to needed: Int) -> UnsafeMutablePointer<Element> {
    let wanted = max(2 * capacity, needed, Self.firstCapacity)
    let larger = UnsafeMutablePointer<Element>.allocate(capacity: wanted)
    if let start {
      larger.moveInitialize(from: start, count: count)
      start.deallocate()
    }
    start = larger
    capacity = wanted
    return larger
  }

  private mutating func place(for added: Int) -> UnsafeMutablePointer<Element> {
    if let start, capacity - count >= added { return start + count }
    return grow(to: count + added) + count
  }

  mutating func append(_ element: consuming Element) {
    place(for: 1).initialize(to: element)
    count += 1
  }

  mutating func append(_ elements: UnsafeBufferPointer<Element>) {
    guard let first = elements.baseAddress else { return }
    place(for: elements.count).initialize(from: first, count: elements.count)
    count += elements.count
  }

  /// Moves the elements from `first` on to where there is room for them.
  mutating func moveLast(from first: Int, to place: UnsafeMutablePointer<Element>) {
    precondition(first >= 0 && first <= count, "index \(first) is out of range")
    guard let start, first < count else { return }
    place.moveInitialize(from: start + first, count: count - first)
    count = first
  }

  mutating func removeAll() {
    start?.deinitialize(count: count)
    count = 0
  }
}
