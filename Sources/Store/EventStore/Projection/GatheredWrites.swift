import CSQLite

/// What SQLite has written to a file, one piece behind the other, and the system does not know yet.
struct GatheredWrites {
  typealias Write = (UnsafeRawBufferPointer, _ offset: Int64) -> Int32

  /// SQLite's own files take no more in one call; nor would that save anything.
  static let fullBytes = (128 << 10) - 1

  private var bytes: [UInt8] = []
  /// Where in the file they go.
  private var offset: Int64 = 0

  /// - Parameter isLast: all must be in the file when this returns.
  /// - Returns: SQLite's code. Where it tells of a failure this piece is neither written nor gathered;
  ///   what came before it stays, and is tried again.
  mutating func add(
    _ piece: UnsafeRawBufferPointer, at offset: Int64, isLast: Bool, _ write: Write
  ) -> Int32 {
    if offset != self.offset + Int64(bytes.count) || bytes.count + piece.count > Self.fullBytes {
      let code = flush(write)
      guard code == SQLITE_OK else { return code }
    }
    if bytes.isEmpty { self.offset = offset }
    bytes.append(contentsOf: piece)
    guard isLast else { return SQLITE_OK }
    let code = flush(write)
    if code != SQLITE_OK { bytes.removeLast(piece.count) }
    return code
  }

  mutating func flush(_ write: Write) -> Int32 {
    guard !bytes.isEmpty else { return SQLITE_OK }
    let code = bytes.withUnsafeBytes { write($0, offset) }
    if code == SQLITE_OK { bytes.removeAll(keepingCapacity: true) }
    return code
  }

  /// Forgets what is not written, and lets go of the room.
  mutating func discard() { bytes = [] }

  func overlaps(_ range: Range<Int64>) -> Bool {
    !bytes.isEmpty && range.overlaps(offset..<(offset + Int64(bytes.count)))
  }
}
