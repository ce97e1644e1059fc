import NIOCore
import NIOHTTP2
import Testing

@testable import HTTPServing

struct BodyGrowthTests {
  /// Each copy of the body has another address than the buffer from which it was made.
  @Test func aBodyIsCopiedOnlyWhenItsBufferDoubles() throws {
    let connection = try EmbeddedHTTP2()
    try connection.begin(1, contentLength: 1 << 20)
    func buffered() -> (address: Int, count: Int) {
      guard case .receiving(_, let body) = connection.requests[0].state else { return (0, 0) }
      return body.withUnsafeReadableBytes { (Int(bitPattern: $0.baseAddress), $0.count) }
    }
    let copies = (0..<1_024).count { _ in
      let before = buffered().address
      connection.send(1_024, on: 1, window: 65_535)
      return buffered().address != before
    }
    #expect(buffered().count == 1 << 20 && copies <= 12, "\(copies) copies")
    connection.reset(1)
  }
}
