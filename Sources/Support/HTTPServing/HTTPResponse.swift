import HTTPRelay
import NIOCore
import NIOHTTP1
import Synchronization

package struct HTTPResponse: Sendable {
  package enum Body: Sendable {
    case bytes([UInt8])
    /// Produced as the client reads, so that a slow client holds one chunk in memory.
    case pieces(ResponsePieces)
    /// Pushed after the head. The closure must see to `finish()`, and may return before that.
    case stream(@Sendable (ResponseStream) async -> Void)
    /// The connection is relayed to a backend, through the handlers that `codec` creates.
    case upgraded(BackendExchange, codec: @Sendable () -> [any ChannelHandler])
  }

  /// The number of headers in a typical response.
  private static let usualHeaders: Int = 8

  package var status: HTTPResponseStatus
  package var headers: HTTPHeaders
  package var body: Body
  /// Whether a line break follows the bytes of the body.
  package var endsLine: Bool = false

  package init(
    status: HTTPResponseStatus = .ok, contentType: String = "application/json", bytes: [UInt8]
  ) {
    self.status = status
    headers = HTTPHeaders()
    headers.reserveCapacity(Self.usualHeaders)
    headers.add(name: "Content-Type", value: contentType)
    body = .bytes(bytes)
  }

  package init(text: String, status: HTTPResponseStatus = .ok) {
    self.init(status: status, contentType: "text/plain; charset=utf-8", bytes: Array(text.utf8))
    headers.add(name: "X-Content-Type-Options", value: "nosniff")
  }

  package init(contentType: String, stream: @escaping @Sendable (ResponseStream) async -> Void) {
    status = .ok
    headers = ["Content-Type": contentType]
    body = .stream(stream)
  }
}

/// A body that is pulled in chunks.
package struct ResponsePieces: Sendable {
  /// The size of the chunks in which a large buffered body is written.
  package static let chunkBytes: Int = 64 * 1024

  /// Returns the next chunk, which may be empty, or nil at the end. Runs on the event loop.
  package let next: @Sendable () -> ByteBuffer?

  package init(_ next: @escaping @Sendable () -> ByteBuffer?) { self.next = next }

  /// Copies one chunk at a time out of `bytes`, which many responses may share.
  ///
  /// - Parameter endsLine: Whether a line break follows the bytes.
  package init(_ bytes: [UInt8], endsLine: Bool) {
    let offset = Atomic<Int>(0)
    next = {
      let start = offset.add(Self.chunkBytes, ordering: .relaxed).oldValue
      guard start < bytes.count else { return nil }
      let end = min(start + Self.chunkBytes, bytes.count)
      var chunk = ByteBuffer(bytes: bytes[start..<end])
      if endsLine, end == bytes.count { chunk.writeInteger(UInt8(ascii: "\n")) }
      return chunk
    }
  }
}
