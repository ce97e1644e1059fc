import KubernetesCore
import NIOCore
import NIOEmbedded
import NIOHPACK
import NIOHTTP1
import NIOHTTP2
import NIOPosix
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

/// The streams of a connection of HTTP/2 without network and protocol: frames go in and come out.
final class EmbeddedHTTP2 {
  let channel = EmbeddedChannel()
  let connection: HTTP2Connection
  /// What answers the streams that the client began.
  var requests: [HTTPRequestHandler] { others.all }
  private let others: Others

  /// Responds to every request with an empty body.
  private final class Application: HTTPApplication, PendingRequest {
    let indexedHeaders: [String] = []
    let policy: RequestPolicy = RequestPolicy()
    let decide: @Sendable () -> EarlyDecision

    init(decide: @escaping @Sendable () -> EarlyDecision) { self.decide = decide }

    func accept(_ head: HTTPRequestHead) -> any PendingRequest { self }
    func response(to rejection: HTTPRejection) -> HTTPResponse { .init(APIStatus(rejection)) }
    func timeout() -> RequestTimeout { .milliseconds(60_000) }
    func decideEarly(peer: PeerIdentity) -> EarlyDecision { decide() }
    func respond(body: ByteBuffer, streamed: StreamedRequest?, peer: PeerIdentity) -> HTTPResponse {
      HTTPResponse(text: "")
    }
  }

  private final class Others {
    var all: [HTTPRequestHandler] = []
    let make: () -> HTTPRequestHandler
    init(_ make: @escaping () -> HTTPRequestHandler) { self.make = make }
  }

  /// - Parameter decide: what is said to requests whose bodies are still to come.
  init(
    limits: HTTPLimits = HTTPLimits(),
    decide: @escaping @Sendable () -> EarlyDecision = { .takeBody(of: "somebody") }
  ) throws {
    let loop = channel.eventLoop
    let group = MultiThreadedEventLoopGroup.singleton
    let connections = OpenConnections(
      name: "test", maximum: 1, executors: LoopExecutors(group), timeouts: LoopTimeouts(group),
      rooms: BodyRooms([loop], limits: limits))
    let timeouts = RequestTimeouts(loop)
    let others = Others {
      HTTPRequestHandler(
        application: Application(decide: decide),
        peer: ConnectionPeer(loop.makeSucceededFuture(PeerIdentity.none)), timeouts: timeouts,
        limits: limits, connections: connections)
    }
    self.others = others
    connection = HTTP2Connection(
      liveness: ConnectionLiveness(eventLoop: loop, idleSeconds: 60, pingSeconds: 30)
    ) {
      others.all.append(others.make())
      return others.all[others.all.count - 1]
    }
    try channel.pipeline.syncOperations.addHandler(connection)
    try channel.connect(to: .init(unixDomainSocketPath: "/nowhere")).wait()
  }

  func makeRequests() -> HTTPRequestHandler { others.make() }

  /// The client begins requests, of which the bodies are still to come, or at least their ends.
  func begin(_ ids: HTTP2StreamID..., contentLength: Int? = 0) throws {
    var head: HPACKHeaders = [":method": "PUT", ":path": "/version", ":scheme": "https"]
    if let contentLength { head.add(name: "content-length", value: String(contentLength)) }
    for id in ids {
      // Not `writeInbound`, which tells of the end of what is read with each frame.
      channel.pipeline.fireChannelRead(
        HTTP2Frame(streamID: id, payload: .headers(.init(headers: head))))
    }
    channel.pipeline.fireChannelReadComplete()
  }

  /// The client sends some of a body, which leaves `window` bytes that it may send.
  func send(_ count: Int, on id: HTTP2StreamID, window: Int, isLast: Bool = false) {
    let bytes = ByteBuffer(repeating: 7, count: count)
    channel.pipeline.fireChannelRead(
      HTTP2Frame(
        streamID: id, payload: .data(.init(data: .byteBuffer(bytes), endStream: isLast))))
    tell(id, window: window)
  }

  /// The protocol's side tells how much the client may still send.
  func tell(_ id: HTTP2StreamID, window: Int) {
    channel.pipeline.fireUserInboundEventTriggered(
      NIOHTTP2WindowUpdatedEvent(streamID: id, inboundWindowSize: window, outboundWindowSize: 1))
  }

  /// The client gives up a stream.
  func reset(_ id: HTTP2StreamID) {
    channel.pipeline.fireUserInboundEventTriggered(StreamClosedEvent(streamID: id, reason: .cancel))
    channel.embeddedEventLoop.run()
  }

  /// The frames that were written: how much each holds, and whether it is the last.
  func written() throws -> [String] {
    var frames: [String] = []
    while let frame = try channel.readOutbound(as: HTTP2Frame.self) {
      switch frame.payload {
      case .headers(let block):
        let status = block.headers.first(name: ":status") ?? "none"
        frames.append("\(status)\(block.endStream ? " end" : "")")
      case .data(let part):
        frames.append("\(part.data.readableBytes)\(part.endStream ? " end" : "")")
      case .rstStream(let reason): frames.append("\(reason)")
      case .windowUpdate(let bytes): frames.append("\(Int(frame.streamID)) +\(bytes)")
      default: Issue.record("\(frame)")
      }
    }
    return frames
  }
}
