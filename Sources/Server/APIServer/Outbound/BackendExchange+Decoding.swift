import HTTPRelay
import Outbound

extension BackendExchange {
  /// A body that claims to be compressed and cannot be decompressed.
  struct InvalidCompression: Error, CustomStringConvertible {
    let description: String = "the response is not valid gzip, or is too large"
  }

  /// Returns the whole body. Go's client asks for gzip, so some servers send it to every client.
  ///
  /// - Parameter limit: The size in bytes, before and after decompression.
  func decodedBody(limit: Int) async throws -> [UInt8] {
    let buffer = try await withTaskCancellationHandler {
      try await collect(limit: limit)
    } onCancel: {
      cancel()
    }
    let body = Array(buffer.readableBytesView)
    guard !body.isEmpty, head.headers.first(name: "content-encoding")?.lowercased() == "gzip" else {
      return body
    }
    guard let decoded = GzipDecoder.decode(body, limit: limit) else {
      cancel()
      throw InvalidCompression()
    }
    return decoded
  }
}
