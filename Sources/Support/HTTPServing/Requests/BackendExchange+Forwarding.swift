import HTTPRelay
import NIOCore

extension BackendExchange {
  /// Passes the response's body on as fast as the client takes it.
  ///
  /// - Parameters:
  ///   - change: Rewrites a chunk.
  ///   - end: Returns the bytes that follow the last one.
  package func forward(
    to stream: ResponseStream, changing change: @escaping @Sendable (ByteBuffer) -> ByteBuffer,
    ending end: @escaping @Sendable () -> ByteBuffer?
  ) {
    stream.onClose { self.cancel() }
    take { part in
      switch part {
      case .bytes(let bytes):
        stream.write(change(bytes))
        self.hold()
        if !stream.callWhenTaken({ self.release() }) { self.release() }
      case .end:
        if let rest = end(), rest.readableBytes > 0 { stream.write(rest) }
        stream.finish()
      // The client must not take a part for the whole.
      case .broken: stream.abort()
      }
    }
  }
}
