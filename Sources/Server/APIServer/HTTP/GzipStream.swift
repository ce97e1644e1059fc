import CZlib
import NIOCore
import Synchronization

/// Turns bytes that come piece by piece into gzip's form of them (RFC 1952).
final class GzipStream: Sendable {
  /// Of what is compressed a piece is looked for in so many bytes before it, as a power of two. The largest
  /// window takes 64 KiB more for each client than the next, and is faster on lists.
  private static let windowBits: Int32 = MAX_WBITS
  /// zlib's way to ask for gzip's head and end.
  private static let gzip: Int32 = 16
  private static let memoryLevel: Int32 = 7
  private static let roomBytes = 16 * 1024

  /// zlib keeps the address, so it must not change.
  private let state: Mutex<UnsafeMutablePointer<z_stream>>

  /// - Parameter window: zlib's `windowBits`, which also selects the wrapper.
  init(level: Int32 = Z_BEST_SPEED, window: Int32 = windowBits + gzip) {
    let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    stream.initialize(to: z_stream())
    let result = deflateInit2_(
      stream, level, Z_DEFLATED, window, Self.memoryLevel,
      Z_DEFAULT_STRATEGY, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
    precondition(result == Z_OK, "zlib is out of memory or has an incompatible version")
    state = Mutex(stream)
  }

  deinit {
    state.withLock { stream in
      deflateEnd(stream)
      stream.deallocate()
    }
  }

  /// Appends what there is so far of the form of `piece` and those before.
  func compress(_ piece: ByteBuffer, to output: inout ByteBuffer) {
    run(piece, Z_NO_FLUSH, to: &output)
  }

  /// Compresses `chunk`, and appends all pending output up to a byte boundary.
  func flush(_ chunk: ByteBuffer, to output: inout ByteBuffer) {
    run(chunk, Z_SYNC_FLUSH, to: &output)
  }

  /// Appends what is left. Nothing may follow.
  func finish(to output: inout ByteBuffer) { run(ByteBuffer(), Z_FINISH, to: &output) }

  private func run(_ piece: ByteBuffer, _ flush: Int32, to output: inout ByteBuffer) {
    state.withLock { stream in
      piece.withUnsafeReadableBytes { input in
        stream.pointee.next_in = UnsafeMutablePointer(
          mutating: input.baseAddress?.assumingMemoryBound(to: UInt8.self))
        stream.pointee.avail_in = UInt32(input.count)
        repeat {
          _ = output.writeWithUnsafeMutableBytes(minimumWritableBytes: Self.roomBytes) { room in
            stream.pointee.next_out = room.baseAddress?.assumingMemoryBound(to: UInt8.self)
            stream.pointee.avail_out = UInt32(room.count)
            _ = deflate(stream, flush)
            return room.count - Int(stream.pointee.avail_out)
          }
          // Room that is left means that there was no more to write.
        } while stream.pointee.avail_out == 0
      }
    }
  }
}
