import NIOCore

/// Answers an HTTP/2 server's pings before the connection's other handlers see them.
///
/// gRPC servers written in Go measure the line with a ping for about each request. To NIO more than
/// 200 control frames in 30 s are an attack (`ControlFrameRateLimitConfiguration`, which gRPC gives
/// no way to set): it would break the connection, and with it all calls that are under way.
package final class PingAnswerer: ChannelInboundHandler {
  package typealias InboundIn = ByteBuffer
  package typealias InboundOut = ByteBuffer
  package typealias OutboundOut = ByteBuffer

  private var filter = PingFilter()

  package init() {}

  package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let (rest, answers) = filter.filter(unwrapInboundIn(data))
    // A read comes between whole frames of what is written.
    if answers.readableBytes > 0 {
      context.writeAndFlush(wrapOutboundOut(answers), promise: nil)
    }
    if rest.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(rest)) }
  }
}

/// Takes pings out of a stream of HTTP/2 frames (RFC 9113, sections 4.1 and 6.7). Pure.
struct PingFilter {
  private static let headerLength = 9
  private static let pingLength = headerLength + 8
  private static let pingType: UInt8 = 6
  private static let acknowledged: UInt8 = 1

  /// The beginning of a frame that is not told yet, at most a ping's length.
  private var held = ByteBuffer()
  /// Bytes of the present frame that are still to come.
  private var passing = 0

  /// - Returns: the frames without pings, and the answers to these.
  mutating func filter(_ input: ByteBuffer) -> (rest: ByteBuffer, answers: ByteBuffer) {
    var input = input
    if held.readableBytes > 0 {
      held.writeBuffer(&input)
      input = held
      held = ByteBuffer()
    }
    var rest = ByteBuffer()
    rest.reserveCapacity(input.readableBytes)
    var answers = ByteBuffer()
    while input.readableBytes > 0 {
      if passing > 0, var part = input.readSlice(length: min(passing, input.readableBytes)) {
        passing -= part.readableBytes
        rest.writeBuffer(&part)
        continue
      }
      let start = input.readerIndex
      guard input.readableBytes >= Self.headerLength,
        let high = input.getInteger(at: start, as: UInt8.self),
        let low = input.getInteger(at: start + 1, as: UInt16.self),
        let type = input.getInteger(at: start + 3, as: UInt8.self),
        let flags = input.getInteger(at: start + 4, as: UInt8.self)
      else { break }
      let length = Self.headerLength + (Int(high) << 16 | Int(low))
      guard type == Self.pingType, flags & Self.acknowledged == 0, length == Self.pingLength else {
        passing = length
        continue
      }
      guard var ping = input.readSlice(length: length) else { break }
      ping.setInteger(flags | Self.acknowledged, at: ping.readerIndex + 4)
      answers.writeBuffer(&ping)
    }
    held = input
    return (rest, answers)
  }
}
