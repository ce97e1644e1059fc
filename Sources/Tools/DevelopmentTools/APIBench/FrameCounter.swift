import NIOCore

/// Counts the length-prefixed events of a protobuf watch, wherever its chunks end.
struct FrameCounter {
  private var missingPrefixBytes: Int = 4
  private var remainingBytes: Int = 0

  /// Returns the number of events that end in `chunk`.
  mutating func count(_ chunk: ByteBuffer) -> Int {
    var (chunk, events) = (chunk, 0)
    while true {
      while missingPrefixBytes > 0 {
        guard let byte = chunk.readInteger(as: UInt8.self) else { return events }
        remainingBytes = remainingBytes << 8 | Int(byte)
        missingPrefixBytes -= 1
      }
      let skipped = min(remainingBytes, chunk.readableBytes)
      chunk.moveReaderIndex(forwardBy: skipped)
      remainingBytes -= skipped
      guard remainingBytes == 0 else { return events }
      (self, events) = (FrameCounter(), events + 1)
    }
  }
}
