/// The members of a JSON object, in the order in which they were written.
///
/// One reference, which copies share until one of them is changed. Lookup scans, since objects of the
/// Kubernetes API have few members; past `indexThreshold` members an index takes over. Equality
/// ignores the order.
public struct JSONObject: Sendable {
  // Members are changed only by an object that holds the sole reference; what is shared never changes
  // again, so several threads may look at it.
  /// `nil`: none.
  private(set) nonisolated(unsafe) var members: JSONMembers?

  static let indexThreshold = 24
  /// What the first member makes room for.
  private static let firstCapacity = 4

  public init() {}

  /// Of several members with one key the last wins, in the place of the first.
  public init(_ members: some Sequence<(String, JSONValue)>) {
    reserveCapacity(members.underestimatedCount)
    for (key, value) in members { self[key] = value }
  }

  /// Takes members whose keys differ, and of which there are too few for an index.
  init(taking gathered: inout Gathered<JSONMember>, from first: Int) {
    let count = gathered.count - first
    assert(count <= Self.indexThreshold, "\(count) members need no index")
    let made = JSONMembers.make(capacity: count)
    gathered.moveLast(from: first, to: made.start)
    made.info.pointee.count = count
    members = made
  }

  init(_ unread: UnreadObject) {
    let made = JSONMembers.make(capacity: 0)
    made.info.pointee.unread = unread
    members = made
  }

  public var count: Int { members?.view.count ?? 0 }
  public var isEmpty: Bool { members?.isEmpty ?? true }

  public mutating func reserveCapacity(_ capacity: Int) {
    guard capacity > members?.info.pointee.capacity ?? 0 else { return }
    _ = unique(capacity: capacity)
  }

  /// The members, referenced by this object alone and with room for `capacity` of them.
  private mutating func unique(capacity: Int) -> JSONMembers {
    let isUnique = isKnownUniquelyReferenced(&members)
    guard let current = members else {
      let made = JSONMembers.make(capacity: capacity)
      members = made
      return made
    }
    if current.info.pointee.unread != nil {
      let read = current.read
      let made = JSONMembers.make(capacity: Swift.max(capacity, read.info.pointee.count))
      made.copy(read)
      members = made
      return made
    }
    let room = current.info.pointee.capacity
    if isUnique, room >= capacity { return current }
    let made = JSONMembers.make(
      capacity: room >= capacity ? capacity : Swift.max(capacity, 2 * room))
    if isUnique { made.take(current) } else { made.copy(current) }
    members = made
    return made
  }

  private mutating func unique() -> JSONMembers { unique(capacity: count) }

  private func position(of key: String) -> Int? { members?.view.position(of: key) }

  /// The same as long as this object is held and not changed; `nil` for one without members that never
  /// had any.
  public var identity: ObjectIdentifier? { members.map(ObjectIdentifier.init) }

  /// Whether both are one and the same reference, so that they are equal at no cost; `false` says
  /// nothing.
  public func isIdentical(to other: JSONObject) -> Bool {
    members === other.members || isEmpty && other.isEmpty
  }

  public func contains(_ key: String) -> Bool { position(of: key) != nil }

  /// Setting `nil` removes the member.
  public subscript(key: String) -> JSONValue? {
    get {
      guard let view = members?.view, let position = view.position(of: key) else { return nil }
      return view[position].pointee.value
    }
    set {
      if let position = position(of: key) {
        let members = unique()
        if let newValue {
          members.start[position].value = newValue
        } else {
          members.remove(at: position, indexingAbove: Self.indexThreshold)
        }
      } else if let newValue {
        append(new: key, newValue)
      }
    }
  }

  /// Removes members, in one pass where there are many of them.
  mutating func remove(_ keys: [String]) {
    guard keys.count > Self.indexThreshold else {
      for key in keys { self[key] = nil }
      return
    }
    let keys = Set(keys.map { ExactString($0) })
    editAll { key, _ in !keys.contains(ExactString(key)) }
  }

  /// Sets a member, and gives what was there before.
  mutating func replaceValue(of key: String, by value: JSONValue) -> JSONValue? {
    guard let position = position(of: key) else {
      append(new: key, value)
      return nil
    }
    var earlier = value
    swap(&earlier, &unique().start[position].value)
    return earlier
  }

  /// Adds what an earlier object under the same name had and the present one lacks; objects inside
  /// are united in the same way.
  mutating func mergeEarlier(_ earlier: consuming JSONValue, under key: String) {
    guard case .object(let later)? = self[key], case .object(var united) = consume earlier else {
      return
    }
    for (name, value) in later {
      if let before = united.replaceValue(of: name, by: value) {
        united.mergeEarlier(before, under: name)
      }
    }
    self[key] = .object(united)
  }

  /// Visits the members in their order, edits their values in place, and leaves out those for
  /// which the body says `false`. Where the body throws, the object is left half edited.
  public mutating func editAll<Failure: Error>(
    _ body: (_ key: String, _ value: inout JSONValue) throws(Failure) -> Bool
  ) throws(Failure) {
    guard !isEmpty else { return }
    let members = unique()
    let before = count
    defer {
      if count < before, members.info.pointee.index != nil {
        members.rebuildIndex(above: Self.indexThreshold)
      }
    }
    try members.filter(body)
  }

  /// Edits a member in place, without a copy of what is below it. One that is absent is made an
  /// empty object first, if `makes`, and else left absent.
  mutating func edit(_ key: String, makes: Bool, _ body: (inout JSONValue) -> Void) {
    guard let position = position(of: key) else {
      guard makes else { return }
      var value = JSONValue.object([:])
      body(&value)
      self[key] = value
      return
    }
    edit(at: position, body)
  }

  /// Edits the member at a position in place, without a copy of what is below it.
  public mutating func edit(at position: Int, _ body: (inout JSONValue) -> Void) {
    precondition(position >= 0 && position < count, "member index \(position) is out of range")
    body(&unique().start[position].value)
  }

  /// Adds a member whose key is known not to be there yet, before the one at a position.
  public mutating func insert(new key: String, _ value: JSONValue, at position: Int) {
    assert(!contains(key), "duplicate key \(key)")
    let members = unique(capacity: count == 0 ? Self.firstCapacity : count + 1)
    members.insert(JSONMember(key: key, value: value), at: position)
    if count > Self.indexThreshold { members.rebuildIndex(above: Self.indexThreshold) }
  }

  /// Adds a member whose key is known not to be there yet.
  public mutating func append(new key: String, _ value: JSONValue) {
    assert(!contains(key), "duplicate key \(key)")
    // What an unread object was read to may be others' as well.
    if isKnownUniquelyReferenced(&members), let own = members, own.info.pointee.unread == nil,
      own.view.hasRoom
    {
      return own.view.append(JSONMember(key: key, value: value))
    }
    let place = count
    let members = unique(capacity: place == 0 ? Self.firstCapacity : place + 1)
    members.append(JSONMember(key: key, value: value))
    if members.info.pointee.index != nil {
      members.info.pointee.index?[ExactString(key)] = place
    } else if place >= Self.indexThreshold {
      members.rebuildIndex(above: Self.indexThreshold)
    }
  }
}

extension JSONObject {
  /// The keys in the order of the members.
  public struct Keys: RandomAccessCollection, Sendable {
    let object: JSONObject

    public var startIndex: Int { 0 }
    public var endIndex: Int { object.count }
    public subscript(position: Int) -> String { object.member(at: position).key }
  }

  /// The values in the order of the members.
  public struct Values: RandomAccessCollection, Sendable {
    let object: JSONObject

    public var startIndex: Int { 0 }
    public var endIndex: Int { object.count }
    public subscript(position: Int) -> JSONValue { object.member(at: position).value }
  }

  public var keys: Keys { Keys(object: self) }
  public var values: Values { Values(object: self) }

  /// The places of the members in the order of their keys.
  public var sortedPositions: [Int] {
    guard let members = view else { return [] }
    let count = members.count
    var isOrdered = true
    for position in 1..<Swift.max(1, count)
    where !(members[position - 1].pointee.key < members[position].pointee.key) {
      isOrdered = false
      break
    }
    // Most clients write them in that order.
    return isOrdered
      ? Array(0..<count) : (0..<count).sorted { members[$0].pointee.key < members[$1].pointee.key }
  }

  /// The members in their order, for who looks at them without a copy; nil for none.
  var view: JSONMembersView? { members?.view }

  public func member(at position: Int) -> (key: String, value: JSONValue) {
    guard let view = members?.view, position >= 0, position < view.count else {
      preconditionFailure("member index \(position) is out of range")
    }
    let member = view[position]
    return (member.pointee.key, member.pointee.value)
  }
}

extension JSONObject: Sequence, ExpressibleByDictionaryLiteral, Hashable {
  public struct Iterator: IteratorProtocol {
    fileprivate let object: JSONObject
    fileprivate var position = 0

    public mutating func next() -> (key: String, value: JSONValue)? {
      guard position < object.count else { return nil }
      defer { position += 1 }
      return object.member(at: position)
    }
  }

  public func makeIterator() -> Iterator { Iterator(object: self) }

  public var underestimatedCount: Int { count }

  public init(dictionaryLiteral elements: (String, JSONValue)...) { self.init(elements) }

  public static func == (left: JSONObject, right: JSONObject) -> Bool {
    if left.isIdentical(to: right) { return true }
    guard let members = left.members?.view, let others = right.members?.view,
      members.count == others.count
    else { return false }
    for position in 0..<members.count {
      let member = members[position]
      // Most objects that are equal have their members in one order.
      let isInPlace = member.pointee.key.isExactly(others[position].pointee.key)
      guard let place = isInPlace ? position : others.position(of: member.pointee.key),
        member.pointee.value == others[place].pointee.value
      else { return false }
    }
    return true
  }

  public func hash(into hasher: inout Hasher) {
    var combined = 0
    for (key, value) in self {
      var member = Hasher()
      member.combine(ExactString(key))
      member.combine(value)
      combined ^= member.finalize()
    }
    hasher.combine(combined)
  }
}
