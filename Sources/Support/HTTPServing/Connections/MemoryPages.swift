import Foundation
import NIOCore

/// Gives memory of buffers back to the system whose address space is still needed. It reads as zeros
/// from then on.
enum MemoryPages {
  private static let bytes = UInt(sysconf(Int32(_SC_PAGESIZE)))

  /// Gives back all whole pages of a buffer. Only for one whose bytes nobody reads any more, in
  /// whichever copy.
  static func giveBack(_ buffer: ByteBuffer) { giveBack(buffer, from: 0) }

  /// Gives back the whole pages behind what was written. Only where no copy has more written.
  static func giveBack(after buffer: ByteBuffer) { giveBack(buffer, from: buffer.writerIndex) }

  private static func giveBack(_ buffer: ByteBuffer, from offset: Int) {
    buffer.withVeryUnsafeBytes { memory in
      let base = UInt(bitPattern: memory.baseAddress)
      let start = (base + UInt(offset) + bytes - 1) / bytes * bytes
      let end = (base + UInt(memory.count)) / bytes * bytes
      guard start < end else { return }
      madvise(UnsafeMutableRawPointer(bitPattern: start), Int(end - start), MADV_DONTNEED)
    }
  }
}
