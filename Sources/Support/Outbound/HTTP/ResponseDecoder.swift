import NIOCore
import NIOHTTP1

/// Decodes HTTP/1 responses. Its handler goes behind the request encoder, where it sees the requests.
///
/// After a 101 response it keeps the bytes that arrive, and passes them on when it is removed.
public struct ResponseDecoder: WriteObservingByteToMessageDecoder {
  public typealias InboundOut = HTTPClientResponsePart
  public typealias OutboundIn = HTTPClientRequestPart

  private var parser: ResponseParser = ResponseParser()

  public init() {}

  public mutating func write(data: HTTPClientRequestPart) {
    if case .head(let head) = data { parser.expect(head.method) }
  }

  public mutating func decode(context: ChannelHandlerContext, buffer: inout ByteBuffer) throws
    -> DecodingState
  {
    while let part = try parser.next(from: &buffer) {
      context.fireChannelRead(wrapInboundOut(part))
    }
    return .needMoreData
  }

  public mutating func decodeLast(
    context: ChannelHandlerContext, buffer: inout ByteBuffer, seenEOF: Bool
  )
    throws -> DecodingState
  {
    _ = try decode(context: context, buffer: &buffer)
    if !seenEOF {
      if let rest = buffer.readSlice(length: buffer.readableBytes), rest.readableBytes > 0 {
        context.fireChannelRead(NIOAny(rest))
      }
    } else if try parser.finish(hasBytes: buffer.readableBytes > 0) {
      context.fireChannelRead(wrapInboundOut(.end(nil)))
    }
    return .needMoreData
  }
}
