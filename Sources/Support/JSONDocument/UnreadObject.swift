import Synchronization

/// An object of which there is only its text as yet: the members are read when somebody first looks at them.
///
/// That is for text which this module wrote. It needs no check, and is written again as it stands, so that what a
/// change of a stored object leaves alone is neither parsed nor serialized nor freed.
final class UnreadObject: Sendable {
  /// Has the object at `range`; often all of a stored object, which is in memory anyhow.
  private let bytes: [UInt8]
  private let range: Range<Int>
  /// Set by whoever reads them first, and never changed again, so that any thread may look at them.
  private nonisolated(unsafe) let members = AtomicLazyReference<JSONMembers>()

  /// Smaller ones are as quickly read.
  static let usefulBytes = 256

  init(_ bytes: [UInt8], _ range: Range<Int>) {
    self.bytes = bytes
    self.range = range
  }

  var read: JSONMembers { members.load() ?? members.storeIfNil(parsed()) }

  private func parsed() -> JSONMembers {
    let object = bytes.withUnsafeBufferPointer { buffer in
      var parser = JSONParser(bytes: UnsafeBufferPointer(rebasing: buffer[..<range.upperBound]))
      parser.position = range.lowerBound
      parser.written = bytes
      parser.leavesAnyUnread = true
      return try? parser.parseObject().objectValue
    }
    // Anything else would be taken for an empty object, and stored as one.
    guard let object else { preconditionFailure("a serialized object must parse") }
    return object.members ?? JSONMembers.make(capacity: 0)
  }

  func withText(_ body: (UnsafeBufferPointer<UInt8>) -> Void) {
    bytes.withUnsafeBufferPointer { body(UnsafeBufferPointer(rebasing: $0[range])) }
  }
}

extension JSONParser {
  /// Leaves an object unread where it is large enough for that, and known to be in order.
  mutating func leaveObject() -> JSONValue? {
    guard let written else { return nil }
    var scan = JSONScan.Cursor(bytes: bytes, position: position)
    guard scan.skipValue(), scan.position - position >= UnreadObject.usefulBytes else { return nil }
    defer { position = scan.position }
    return .object(JSONObject(UnreadObject(written, position..<scan.position)))
  }
}

extension JSONValue {
  /// Whether it is an object whose text is at hand, so that it is written at no cost.
  public var isUnread: Bool { objectValue?.members?.info.pointee.unread != nil }

  /// Wraps the text of an object that this module serialized. Each level is parsed on first access.
  public init(unreadObject bytes: [UInt8]) {
    // An unread object counts as having members.
    self = bytes.count > 2 ? .object(JSONObject(UnreadObject(bytes, bytes.indices))) : [:]
  }

  /// Reads a document that was written by this module, of which large parts may be left unread until somebody
  /// looks at them.
  ///
  /// - Parameter cache: of trees that this one may have parts of. Only parts that it looks for are left unread.
  public init(written bytes: [UInt8], sharing cache: SubtreeCache) throws(JSONError) {
    self = try Self.parse(bytes, findDuplicates: false, sharing: cache, written: bytes).value
  }
}
