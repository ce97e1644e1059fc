import NIOCore

/// Makes the server's SETTINGS apply from a connection's first request.
///
/// NIOHTTP2 keeps its defaults, 16 KB of headers and 100 streams, until the client acknowledges
/// other values, but clients send requests before that. This handler sits below the library, gives
/// it the acknowledgement right after the client's own SETTINGS, and drops the real one.
final class EarlySettings: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private static let frameHeaderBytes: Int = 9
  private static let acknowledgement: [UInt8] = [0, 0, 0, 0x04, 0x01, 0, 0, 0, 0]

  /// The bytes until the next frame begins; at first those of the connection preface.
  private var remaining: Int = 24
  /// The incomplete header of the next frame.
  private var header: [UInt8] = []
  private var frames: Int = 0
  private var hasAcknowledged: Bool = false
  private var isDone: Bool = false

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isDone else { return context.fireChannelRead(data) }
    var (input, output) = (unwrapInboundIn(data), ByteBuffer())
    while input.readableBytes > 0, !isDone {
      if remaining > 0, var part = input.readSlice(length: min(remaining, input.readableBytes)) {
        remaining -= part.readableBytes
        output.writeBuffer(&part)
      } else {
        let count = min(Self.frameHeaderBytes - header.count, input.readableBytes)
        header += input.readBytes(length: count) ?? []
        if header.count == Self.frameHeaderBytes { beginFrame(&output) }
      }
      if frames == 1, remaining == 0, !hasAcknowledged {
        hasAcknowledged = true
        output.writeBytes(Self.acknowledgement)
      }
    }
    output.writeBuffer(&input)
    context.fireChannelRead(wrapInboundOut(output))
    if isDone { context.pipeline.syncOperations.removeHandler(context: context, promise: nil) }
  }

  private func beginFrame(_ output: inout ByteBuffer) {
    defer { header.removeAll(keepingCapacity: true) }
    frames += 1
    // Undefined flags are ignored.
    var known = header
    known[4] &= 0x01
    isDone = hasAcknowledged && known == Self.acknowledgement
    guard !isDone else { return }
    remaining = header.prefix(3).reduce(0) { $0 << 8 | Int($1) }
    output.writeBytes(header)
  }
}
