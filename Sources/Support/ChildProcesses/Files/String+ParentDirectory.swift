extension String {
  /// The directory that contains this path: `.` for a bare name, and `/` for the root.
  ///
  /// NSString's `deletingLastPathComponent` traps on a path of one character.
  public var parentDirectory: String {
    let slash = UInt8(ascii: "/")
    let parent = utf8.reversed().drop { $0 == slash }.drop { $0 != slash }.drop { $0 == slash }
    guard parent.isEmpty else { return String(decoding: parent.reversed(), as: UTF8.self) }
    return utf8.first == slash ? "/" : "."
  }
}
