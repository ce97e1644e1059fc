import CZlib
import Dispatch
import NIOCore

/// Inflates one gzip response as it arrives, and keeps only its beginning.
///
/// It runs off the load generator's thread, because separate clients inflate in parallel. All state
/// belongs to `queue`, which holds at most the compressed response.
final class ResponseInflater: @unchecked Sendable {
  /// The first byte of gzip. No JSON or protobuf response begins with it.
  static let magic: UInt8 = 0x1f

  private let queue: DispatchQueue = DispatchQueue(label: "inflate")
  private let stream: UnsafeMutablePointer<z_stream> = .allocate(capacity: 1)
  private let output: UnsafeMutableBufferPointer<UInt8> = .allocate(capacity: 128 << 10)
  private let keptBytes: Int
  private var response: LoadConnection.Answer
  private var result: Int32

  init(status: Int, keptBytes: Int) {
    self.keptBytes = keptBytes
    response = LoadConnection.Answer(status: status)
    stream.initialize(to: z_stream())
    // Adding 16 selects the gzip wrapper.
    result = inflateInit2_(stream, MAX_WBITS + 16, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
  }

  deinit {
    inflateEnd(stream)
    stream.deallocate()
    output.deallocate()
  }

  func append(_ chunk: ByteBuffer) {
    // A slice would retain the connection's whole buffer.
    let bytes = Array(buffer: chunk)
    queue.async { bytes.withUnsafeBufferPointer(self.consume) }
  }

  /// Returns the inflated response, or one with status 0 if the body is corrupt or truncated.
  func finish(on loop: any EventLoop) -> EventLoopFuture<LoadConnection.Answer> {
    queue.asyncWithFuture(eventLoop: loop) { [self] in
      result == Z_STREAM_END
        ? response : LoadConnection.Answer(beginning: ByteBuffer(string: "invalid gzip"))
    }
  }

  private func consume(_ input: UnsafeBufferPointer<UInt8>) {
    stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
    stream.pointee.avail_in = UInt32(input.count)
    // zlib reads the trailer only after all output, so none is pending at the end.
    while result == Z_OK, stream.pointee.avail_in > 0 {
      (stream.pointee.next_out, stream.pointee.avail_out) = (
        output.baseAddress, UInt32(output.count)
      )
      result = inflate(stream, Z_NO_FLUSH)
      let count = output.count - Int(stream.pointee.avail_out)
      if response.bytes < keptBytes {
        response.beginning.writeBytes(output.prefix(min(count, keptBytes - response.bytes)))
      }
      response.bytes += count
    }
  }
}
