/// One member of a JSON object.
struct JSONMember {
  let key: String
  var value: JSONValue
  /// Of the key, as far as it fits. Most keys differ in it, and it is quicker to look at; it stands where the
  /// value leaves room.
  fileprivate let length: UInt32

  init(key: String, value: JSONValue) {
    self.key = key
    self.value = value
    length = Self.length(of: key)
  }

  static func length(of key: String) -> UInt32 { UInt32(truncatingIfNeeded: key.utf8.count) }

  /// - Parameter length: that of `name`.
  func isNamed(_ name: String, length: UInt32) -> Bool {
    self.length == length && key.isExactly(name)
  }
}

struct JSONMembersHeader {
  var count = 0
  var capacity: Int
  /// The places of the keys, for objects of very many: as they were before members were removed.
  var index: [ExactString: Int]?
  /// How many members were removed since the index was made, which moved others up by as many at
  /// most.
  var removedCount = 0
  /// Where there are no members yet, but a text to read them from.
  var unread: UnreadObject?
}

/// The members of a JSON object: what an object is a single reference to.
///
/// Header and members stand in the object's own piece of memory, and are reached through pointers, since each
/// look at a variable of a class would be noted and checked against others.
final class JSONMembers: ManagedBuffer<JSONMembersHeader, JSONMember> {
  /// Valid while this object is held, as is `start`.
  var info: UnsafeMutablePointer<JSONMembersHeader> { withUnsafeMutablePointerToHeader { $0 } }
  /// The first member; the memory of `info.pointee.count` of them is initialized.
  var start: UnsafeMutablePointer<JSONMember> { withUnsafeMutablePointerToElements { $0 } }

  @inline(__always)
  var view: JSONMembersView { storedView.resolved }

  /// The members in this object's own memory; an unread object has none.
  @inline(__always)
  var storedView: JSONMembersView { JSONMembersView(info: info, start: start) }

  /// Those that have the members, which this object holds if they are others.
  var read: JSONMembers { info.pointee.unread?.read ?? self }

  var isEmpty: Bool { info.pointee.count == 0 && info.pointee.unread == nil }

  static func make(capacity: Int) -> JSONMembers {
    let made = create(minimumCapacity: capacity) { _ in JSONMembersHeader(capacity: capacity) }
    // It makes one of the class that it is asked of.
    return unsafeDowncast(made, to: JSONMembers.self)
  }

  deinit {
    let start = start
    for position in 0..<info.pointee.count { (start + position).deinitialize(count: 1) }
  }

  /// Takes what another has and nobody else sees, and leaves it empty.
  func take(_ other: JSONMembers) {
    start.moveInitialize(from: other.start, count: makeRoom(as: other))
    other.info.pointee.count = 0
  }

  func copy(_ other: JSONMembers) {
    start.initialize(from: other.start, count: makeRoom(as: other))
  }

  /// Counts the members of another as its own, though they are still to be put here.
  private func makeRoom(as other: JSONMembers) -> Int {
    let count = other.info.pointee.count
    precondition(
      info.pointee.count == 0 && count <= info.pointee.capacity, "the member count exceeds the capacity")
    info.pointee.count = count
    info.pointee.index = other.info.pointee.index
    info.pointee.removedCount = other.info.pointee.removedCount
    return count
  }

  func append(_ member: JSONMember) {
    precondition(info.pointee.count < info.pointee.capacity, "no capacity for another member")
    (start + info.pointee.count).initialize(to: member)
    info.pointee.count += 1
  }

  /// The members from `position` on move down.
  func insert(_ member: JSONMember, at position: Int) {
    let count = info.pointee.count
    precondition(position <= count && count < info.pointee.capacity, "no capacity for the inserted member")
    (start + position + 1).moveInitialize(from: start + position, count: count - position)
    (start + position).initialize(to: member)
    info.pointee.count += 1
  }

  /// The members from `position` on move up.
  func remove(at position: Int) -> JSONValue {
    precondition(position < info.pointee.count, "member index \(position) is out of range")
    let removed = (start + position).move()
    let after = info.pointee.count - position - 1
    (start + position).moveInitialize(from: start + position + 1, count: after)
    info.pointee.count -= 1
    return removed.value
  }

  /// Edits the values in order, and leaves out the members for which the body says `false`. Where it
  /// throws, what it has not come to stays.
  func filter<Failure: Error>(
    _ body: (_ key: String, _ value: inout JSONValue) throws(Failure) -> Bool
  ) throws(Failure) {
    let count = info.pointee.count
    var kept = 0
    var position = 0
    // The members between the two are gone: what comes after moves up.
    defer {
      if kept != position {
        (start + kept).moveInitialize(from: start + position, count: count - position)
      }
      info.pointee.count = kept + count - position
    }
    while position < count {
      let member = start + position
      if try body(member.pointee.key, &member.pointee.value) {
        if kept != position { (start + kept).moveInitialize(from: member, count: 1) }
        kept += 1
      } else {
        member.deinitialize(count: 1)
      }
      position += 1
    }
  }

  /// Removes a member, and brings the index up to date.
  func remove(at position: Int, indexingAbove threshold: Int) {
    guard info.pointee.index != nil else {
      _ = remove(at: position)
      return
    }
    info.pointee.index?[ExactString(start[position].key)] = nil
    info.pointee.removedCount += 1
    _ = remove(at: position)
    // Making it anew each time would take as long as going through all members.
    if info.pointee.count <= threshold || info.pointee.removedCount > Self.maximumRemoved {
      rebuildIndex(above: threshold)
    }
  }

  /// As many keys may have to be looked at to find one.
  private static let maximumRemoved = 32

  func rebuildIndex(above threshold: Int) {
    info.pointee.removedCount = 0
    guard info.pointee.count > threshold else {
      info.pointee.index = nil
      return
    }
    let start = start
    info.pointee.index = Dictionary(
      (0..<info.pointee.count).lazy.map { (ExactString(start[$0].key), $0) },
      uniquingKeysWith: { first, _ in first })
  }
}

/// A look at an object's members by which nobody takes hold of them: valid while the object is held, and not
/// changed.
struct JSONMembersView {
  fileprivate let info: UnsafeMutablePointer<JSONMembersHeader>
  fileprivate let start: UnsafeMutablePointer<JSONMember>

  var count: Int { info.pointee.count }

  /// This view, or for an unread object the view of its parsed members, which that object holds.
  @inline(__always)
  var resolved: JSONMembersView { info.pointee.unread == nil ? self : parsed() }

  @inline(never)
  private func parsed() -> JSONMembersView { info.pointee.unread?.read.view ?? self }

  /// Returns the address of the member with a key, also of an unread object.
  @inline(__always)
  func member(_ key: String) -> UnsafePointer<JSONMember>? {
    let view = resolved
    guard let position = view.position(of: key) else { return nil }
    return view[position]
  }

  /// Whether a member can be added without more memory or an index.
  var hasRoom: Bool {
    info.pointee.count < min(info.pointee.capacity, JSONObject.indexThreshold)
      && info.pointee.index == nil
  }

  /// - Precondition: there is room, and nobody else has these members.
  func append(_ member: JSONMember) {
    (start + info.pointee.count).initialize(to: member)
    info.pointee.count += 1
  }

  subscript(position: Int) -> UnsafePointer<JSONMember> { UnsafePointer(start + position) }

  func position(of key: String) -> Int? {
    if info.pointee.index != nil { return indexedPosition(of: key) }
    let length = JSONMember.length(of: key)
    let bits = StringBits(key)
    // Reads single fields: a method call on the member would copy it and retain its value.
    for position in 0..<count where start[position].length == length {
      if let isSame = StringBits(start[position].key).matches(bits) {
        if isSame { return position }
      } else if start[position].key.hasSameBytes(as: key) {
        return position
      }
    }
    return nil
  }

  private func indexedPosition(of key: String) -> Int? {
    guard let place = info.pointee.index?[ExactString(key)] else { return nil }
    if info.pointee.removedCount == 0 { return place }
    var position = min(place, count - 1)
    while position > 0, !start[position].key.isExactly(key) { position -= 1 }
    return position
  }
}
