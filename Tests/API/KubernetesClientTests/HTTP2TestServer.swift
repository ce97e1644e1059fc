import KubernetesClient
import NIOCore
import NIOHTTP2
import NIOPosix
import NIOSSL
import Synchronization

/// An HTTP/2 server that responds to each request with the frames that a function returns.
final class HTTP2TestServer: Sendable {
  struct Request: Sendable {
    var connection: Int
    var stream: HTTP2StreamID
    var method: String
    var path: String

    var isWatch: Bool { path.contains("watch=true") }
  }

  enum Action: Sendable {
    case respond(Int, String)
    /// Starts a 200 response and leaves it open.
    case stream(String)
    case reset(HTTP2ErrorCode)
    case goAway(lastStream: HTTP2StreamID)
    /// Stops reading, so that no PING is acknowledged.
    case freeze
    case hangUp
  }

  private final class Journal: Sendable {
    let requests: Mutex<[Request]> = Mutex([])
    let channels: Mutex<[any Channel]> = Mutex([])
    let pings: Atomic<Int> = Atomic(0)
    let resets: Atomic<Int> = Atomic(0)
  }

  let certificates: TestCertificates
  private let journal: Journal
  private let listener: any Channel

  var requests: [Request] { journal.requests.withLock { $0 } }
  var acceptedConnections: Int { journal.channels.withLock { $0.count } }
  var openConnections: Int { journal.channels.withLock { $0.count(where: \.isActive) } }
  var pings: Int { journal.pings.load(ordering: .relaxed) }
  var resets: Int { journal.resets.load(ordering: .relaxed) }
  var url: String { "https://127.0.0.1:\(listener.localAddress?.port ?? 0)" }

  init(maximumStreams: Int = 1_000, actions: @escaping @Sendable (Request) -> [Action]) async throws
  {
    certificates = try TestCertificates()
    var tls = TLSConfiguration.makeServerConfiguration(
      certificateChain: try NIOSSLCertificate.fromPEMBytes(certificates.server).map {
        .certificate($0)
      },
      privateKey: .privateKey(try NIOSSLPrivateKey(bytes: certificates.serverKey, format: .pem)))
    tls.applicationProtocols = ["h2"]
    let context = try NIOSSLContext(configuration: tls)
    let journal = Journal()
    self.journal = journal
    listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        let number = journal.channels.withLock { channels in
          channels.append(channel)
          return channels.count
        }
        return channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandlers(
            NIOSSLServerHandler(context: context),
            NIOHTTP2Handler(
              mode: .server,
              initialSettings: [
                HTTP2Setting(parameter: .maxConcurrentStreams, value: maximumStreams)
              ]
            ), Handler(number: number, journal: journal, actions: actions))
        }
      }
      .bind(host: "127.0.0.1", port: 0).get()
  }

  deinit {
    listener.close(promise: nil)
    for channel in journal.channels.withLock({ $0 }) { channel.close(promise: nil) }
  }

  var configuration: KubeConfiguration {
    get throws { try KubeConfiguration(server: url, certificateAuthority: certificates.authority) }
  }

  func client(_ edit: (inout HTTPSClient.Options) -> Void = { _ in }) throws -> HTTPSClient {
    var options = HTTPSClient.Options(retryBudgetMilliseconds: 60_000)
    options.handshakeTimeoutSeconds = 60
    edit(&options)
    return try HTTPSClient(configuration: configuration, options: options)
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = HTTP2Frame
    typealias OutboundOut = HTTP2Frame

    private let number: Int
    private let journal: Journal
    private let actions: @Sendable (Request) -> [Action]

    init(number: Int, journal: Journal, actions: @escaping @Sendable (Request) -> [Action]) {
      self.number = number
      self.journal = journal
      self.actions = actions
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let frame = unwrapInboundIn(data)
      switch frame.payload {
      case .ping: journal.pings.add(1, ordering: .relaxed)
      case .rstStream: journal.resets.add(1, ordering: .relaxed)
      case .headers(let block):
        let request = Request(
          connection: number, stream: frame.streamID,
          method: block.headers.first(name: ":method") ?? "",
          path: block.headers.first(name: ":path") ?? "")
        journal.requests.withLock { $0.append(request) }
        for action in actions(request) { perform(action, on: frame.streamID, context: context) }
      default: break
      }
    }

    private func perform(_ action: Action, on id: HTTP2StreamID, context: ChannelHandlerContext) {
      func send(_ payload: HTTP2Frame.FramePayload, on id: HTTP2StreamID) {
        context.writeAndFlush(
          wrapOutboundOut(HTTP2Frame(streamID: id, payload: payload)), promise: nil)
      }
      func respond(_ status: Int, _ body: String, ends: Bool) {
        send(.headers(.init(headers: [":status": String(status)])), on: id)
        send(.data(.init(data: .byteBuffer(ByteBuffer(string: body)), endStream: ends)), on: id)
      }
      switch action {
      case .respond(let status, let body): respond(status, body, ends: true)
      case .stream(let body): respond(200, body, ends: false)
      case .reset(let code): send(.rstStream(code), on: id)
      case .goAway(let last):
        send(.goAway(lastStreamID: last, errorCode: .noError, opaqueData: nil), on: .rootStream)
      case .freeze: _ = context.channel.setOption(.autoRead, value: false)
      case .hangUp: context.close(promise: nil)
      }
    }
  }
}
