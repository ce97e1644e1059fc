import CLZ4
import EventLog

/// The bytes of a large row, with what tells whether they are still those that were written: SQLite
/// does not notice where one of them changed.
///
/// A CRC-32C of all that follows it (4 bytes, little endian), the length of the content (4), and
/// the content: as it is where so many bytes follow, else as a block of LZ4.
enum SealedRow {
  static let headerBytes = 8
  /// Content that is shorter is left as it is.
  private static let compressFromBytes = 256
  /// Of LZ4's trade of size for speed, as the log has it.
  private static let acceleration: Int32 = 8

  /// Writes a row into the first bytes of `room`, which grows where it must.
  ///
  /// - Parameter compresses: false for content that has nothing left to save.
  /// - Returns: the row's length.
  static func seal(_ content: [UInt8], compresses: Bool = true, into room: inout [UInt8]) -> Int {
    if room.count < content.count + headerBytes {
      room = [UInt8](repeating: 0, count: content.count + headerBytes)
    }
    return content.withUnsafeBytes { content in
      room.withUnsafeMutableBytes { room in
        let body = UnsafeMutableRawBufferPointer(rebasing: room[headerBytes...])
        var count = compresses ? compress(content, into: body) : 0
        if count == 0 {
          body.copyMemory(from: content)
          count = content.count
        }
        room.storeBytes(of: UInt32(content.count).littleEndian, toByteOffset: 4, as: UInt32.self)
        let sealed = UnsafeRawBufferPointer(rebasing: room[4..<(headerBytes + count)])
        room.storeBytes(of: CRC32C.checksum(sealed).littleEndian, as: UInt32.self)
        return headerBytes + count
      }
    }
  }

  /// The length of the block; 0 where it would not save an eighth.
  private static func compress(
    _ content: UnsafeRawBufferPointer, into target: UnsafeMutableRawBufferPointer
  ) -> Int {
    guard content.count >= compressFromBytes, let from = content.baseAddress,
      let to = target.baseAddress
    else { return 0 }
    return Int(
      LZ4_compress_fast(
        from.assumingMemoryBound(to: CChar.self), to.assumingMemoryBound(to: CChar.self),
        Int32(content.count), Int32(content.count - content.count / 8), acceleration))
  }

  /// The content of a row.
  ///
  /// - Throws: `damaged` where it is not as it was written.
  static func open(_ row: UnsafeRawBufferPointer) throws(ProjectionError) -> [UInt8] {
    guard row.count >= headerBytes else { throw .damaged("a row of \(row.count) bytes is truncated") }
    let checksum = UInt32(littleEndian: row.loadUnaligned(as: UInt32.self))
    guard CRC32C.checksum(UnsafeRawBufferPointer(rebasing: row[4...])) == checksum else {
      throw .damaged("checksum mismatch in a row of \(row.count) bytes")
    }
    let count = Int(UInt32(littleEndian: row.loadUnaligned(fromByteOffset: 4, as: UInt32.self)))
    let body = UnsafeRawBufferPointer(rebasing: row[headerBytes...])
    if count == body.count { return Array(body) }
    // No byte of LZ4 stands for more than 255.
    guard count > body.count, count / 255 <= body.count, count <= Int(Int32.max) else {
      throw .damaged("a row of \(row.count) bytes declares an invalid size of \(count)")
    }
    let content = [UInt8](unsafeUninitializedCapacity: count) { buffer, written in
      written = 0
      guard let from = body.baseAddress, let to = UnsafeMutableRawPointer(buffer.baseAddress) else {
        return
      }
      let result = LZ4_decompress_safe(
        from.assumingMemoryBound(to: CChar.self), to.assumingMemoryBound(to: CChar.self),
        Int32(body.count), Int32(count))
      written = max(0, Int(result))
    }
    guard content.count == count else {
      throw .damaged("a row of \(row.count) bytes cannot be decompressed")
    }
    return content
  }
}
