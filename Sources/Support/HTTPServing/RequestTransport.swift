import HTTPRelay
import NIOCore
import NIOHTTP1

/// Where requests come from and answers go: a connection of HTTP/1.1, or one stream of HTTP/2. For the
/// connection's event loop alone.
protocol RequestTransport: AnyObject {
  var eventLoop: any EventLoop { get }
  var isHTTP2: Bool { get }
  /// Whether the client takes what is written, so that more of a long answer may be made.
  var isWritable: Bool { get }
  /// The address of the client.
  var clientAddress: String? { get }

  /// Has the head that is written next say when the answer was given, and an id of its own.
  ///
  /// - Returns: false where its headers have to say so.
  func stampHead() -> Bool
  /// Parts go out with the next `flush`, in their order.
  func write(_ part: HTTPServerResponsePart, promise: EventLoopPromise<Void>?)
  /// Writes a part of the body that `isWritable` takes into account until it is sent.
  func write(counted part: ByteBuffer)
  func flush()
  /// Flushes after the loop's present task, together with the connection's other streams.
  func flushLater()

  /// Goes on with a request's body that was held.
  func readOn()
  /// Gives up the connection or the stream.
  func close()
  /// Ends the connection once the client has read the answer. HTTP/1.1 only.
  func closeOutput()
  /// What the client sends from here on are WebSocket messages, of which none is expected. HTTP/1.1 only.
  func takeMessages()
  /// The connection is none of HTTP's any more. HTTP/1.1 only.
  func handOver(to exchange: BackendExchange, through codec: [any ChannelHandler])
}

extension RequestTransport {
  func flushLater() { flush() }
}
