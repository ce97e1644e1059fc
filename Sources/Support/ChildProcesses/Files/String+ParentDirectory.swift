extension String {
  /// The directory that contains this path: `.` for a bare name, and `/` for the root.
  ///
  /// NSString's `deletingLastPathComponent` traps on a path of one character.
  public var parentDirectory: String {
    let slash = UInt8(ascii: "/")
    var parent = Array(utf8)
    while parent.last == slash { parent.removeLast() }
    while let last = parent.last, last != slash { parent.removeLast() }
    while parent.last == slash { parent.removeLast() }
    guard parent.isEmpty else { return String(decoding: parent, as: UTF8.self) }
    return utf8.first == slash ? "/" : "."
  }
}
