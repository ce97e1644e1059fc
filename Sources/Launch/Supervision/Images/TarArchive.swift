/// Writes a ustar archive. Owners and times are zero, so equal entries give equal bytes.
struct TarArchive {
  private static let blockSize: Int = 512
  private static let maximumNameBytes: Int = 100

  private var entries: [UInt8] = []
  private var directories: Set<String> = []

  /// The entries and the end-of-archive marker.
  var bytes: [UInt8] { entries + [UInt8](repeating: 0, count: 2 * Self.blockSize) }

  /// Adds a directory unless it exists. Like the other methods, it adds missing parents first.
  mutating func addDirectory(_ path: String, mode: Int = 0o755) throws {
    guard directories.insert(path).inserted else { return }
    try add(path, type: "5", mode: mode)
  }

  mutating func addFile(_ path: String, _ contents: [UInt8], mode: Int = 0o644) throws {
    try add(path, type: "0", mode: mode, contents: contents)
  }

  mutating func addSymbolicLink(_ path: String, to target: String) throws {
    try add(path, type: "2", mode: 0o777, target: target)
  }

  private mutating func add(
    _ path: String, type: String, mode: Int, contents: [UInt8] = [], target: String = ""
  ) throws {
    for name in [path, target] where name.utf8.count > Self.maximumNameBytes {
      throw OperationError(
        "cannot archive \(name): the path exceeds \(Self.maximumNameBytes) bytes")
    }
    if let slash = path.lastIndex(of: "/") { try addDirectory(String(path[..<slash])) }
    var header = [UInt8](repeating: 0, count: Self.blockSize)
    func put(_ text: String, at offset: Int) {
      header.replaceSubrange(offset..<offset + text.utf8.count, with: text.utf8)
    }
    func put(_ number: Int, at offset: Int, digits: Int) {
      let octal = String(number, radix: 8)
      put(String(repeating: "0", count: digits - octal.count) + octal, at: offset)
    }
    put(path, at: 0)
    put(mode, at: 100, digits: 7)
    put(0, at: 108, digits: 7)  // Owner.
    put(0, at: 116, digits: 7)  // Group.
    put(contents.count, at: 124, digits: 11)
    put(0, at: 136, digits: 11)  // Modification time.
    put("        ", at: 148)  // The checksum field counts as spaces.
    put(type, at: 156)
    put(target, at: 157)
    put("ustar\u{0}00", at: 257)
    put(header.reduce(0) { $0 + Int($1) }, at: 148, digits: 7)
    entries += header + contents
    entries += [UInt8](repeating: 0, count: -contents.count & (Self.blockSize - 1))
  }
}
