import NIOCore
import NIOHTTP1
import Outbound

/// A connection that spoke HTTP and now carries bytes.
enum RawConnection {
  /// Replaces everything above TLS by `relay`; bytes that came already go to it.
  ///
  /// Nothing may be written before the future that it returns completes: HTTP's part of the pipeline
  /// takes it for a message.
  ///
  /// - Parameters:
  ///   - codec: what stands before the relay.
  ///   - handlers: those in the pipeline that are not HTTP's own.
  static func become(
    _ channel: any Channel, with relay: RelayHandler,
    through codec: [any ChannelHandler] = [], removing handlers: [any RemovableChannelHandler]
  ) throws -> EventLoopFuture<Void> {
    try channel.syncOptions?.setOption(.autoRead, value: false)
    try channel.syncOptions?.setOption(.writeBufferWaterMark, value: RelayHandler.waterMark)
    let pipeline = channel.pipeline.syncOperations
    for handler in codec { try pipeline.addHandler(handler) }
    try pipeline.addHandler(relay)
    for handler in handlers { pipeline.removeHandler(handler, promise: nil) }
    remove(HTTPServerPipelineHandler.self, from: pipeline)
    remove(NIOHTTPResponseHeadersValidator.self, from: pipeline)
    remove(HTTPResponseEncoder.self, from: pipeline)
    remove(HTTPRequestEncoder.self, from: pipeline)
    return .andAllComplete(
      [
        removeDecoder(ByteToMessageHandler<HTTPRequestDecoder>.self, from: channel, relay),
        removeDecoder(ByteToMessageHandler<ResponseDecoder>.self, from: channel, relay),
      ], on: channel.eventLoop)
  }

  private static func remove<Handler: RemovableChannelHandler>(
    _ type: Handler.Type, from pipeline: ChannelPipeline.SynchronousOperations
  ) {
    guard let handler = try? pipeline.handler(type: type) else { return }
    pipeline.removeHandler(handler, promise: nil)
  }

  /// The decoders come last: they hand on what they have not read, an event loop's turn later. The
  /// relay is told itself that this was all: TLS passes on no end of a read that it had no part in.
  private static func removeDecoder<Decoder: ByteToMessageDecoder>(
    _ type: ByteToMessageHandler<Decoder>.Type, from channel: any Channel, _ relay: RelayHandler
  ) -> EventLoopFuture<Void> {
    let pipeline = channel.pipeline.syncOperations
    guard let handler = try? pipeline.handler(type: type) else {
      return channel.eventLoop.makeSucceededVoidFuture()
    }
    let bound = NIOLoopBound(relay, eventLoop: channel.eventLoop)
    return pipeline.removeHandler(handler).always { _ in bound.value.passOn() }
  }
}

extension ChannelPipeline.SynchronousOperations {
  /// HTTP/1.1 for a server whose connections may go over to another protocol.
  ///
  /// - Parameter maximumHeaderBytes: of a request's target, names and values together.
  public func addUpgradableServerHandlers(maximumHeaderBytes: Int = 64 << 10) throws {
    var limits = NIOHTTPDecoderLimitConfiguration()
    limits.maxHeaderListSize = maximumHeaderBytes
    try addHandler(HTTPResponseEncoder())
    // Once a client has asked for another protocol the decoder keeps what comes, for that one. It may be granted
    // never, and what came before is no more than a few reads.
    try addHandler(
      ByteToMessageHandler(
        HTTPRequestDecoder(leftOverBytesStrategy: .forwardBytes, limitConfiguration: limits),
        maximumBufferSize: 1 << 20))
    try addHandler(HTTPServerPipelineHandler())
    try addHandler(NIOHTTPResponseHeadersValidator())
  }
}
