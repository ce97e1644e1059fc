import Foundation
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization

/// A server that requests are passed on to: it answers each with bytes as they are, and after a 101
/// sends back in capitals whatever comes.
final class TestBackend: Sendable {
  /// From a request's head and body to the answer.
  typealias Answer = @Sendable (_ head: String, _ body: [UInt8]) -> [UInt8]

  private let channel: any Channel
  private let seen = Mutex<[String]>([])

  var port: Int { channel.localAddress?.port ?? 0 }
  /// The heads of the requests so far.
  var requests: [String] { seen.withLock { $0 } }

  /// An address of this machine that is no loopback: the API takes no other for pods.
  static func address() throws -> String {
    for device in try System.enumerateDevices() {
      guard case .v4 = device.address, let address = device.address?.ipAddress,
        !address.hasPrefix("127."), !address.hasPrefix("169.254.")
      else { continue }
      return address
    }
    throw ChannelError.unknownLocalAddress
  }

  /// An answer of HTTP/1.1 with its length.
  static func response(
    _ text: String, status: String = "200 OK", headers: [String] = []
  ) -> [UInt8] {
    let lines = ["HTTP/1.1 \(status)", "Content-Length: \(text.utf8.count)"] + headers
    return Array((lines.joined(separator: "\r\n") + "\r\n\r\n" + text).utf8)
  }

  /// Runs `body` with a server; with `keys` it speaks TLS, and with `clientAuthority` only with those
  /// whom that vouches for.
  static func run(
    keys: (certificate: String, key: String)? = nil, clientAuthority: String? = nil,
    _ answer: @escaping Answer,
    body: (TestBackend) async throws -> Void
  ) async throws {
    var context: NIOSSLContext?
    if let keys {
      var configuration = TLSConfiguration.makeServerConfiguration(
        certificateChain: try NIOSSLCertificate.fromPEMFile(keys.certificate).map {
          .certificate($0)
        }, privateKey: .privateKey(try NIOSSLPrivateKey(file: keys.key, format: .pem)))
      if let clientAuthority {
        configuration.trustRoots = .file(clientAuthority)
        configuration.certificateVerification = .noHostnameVerification
      }
      context = try NIOSSLContext(configuration: configuration)
    }
    let tls = context
    let log = Log()
    let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let pipeline = channel.pipeline.syncOperations
          if let tls { try pipeline.addHandler(NIOSSLServerHandler(context: tls)) }
          try pipeline.addHandler(Handler(log, answer))
        }
      }
      .bind(host: "0.0.0.0", port: 0).get()
    let backend = TestBackend(channel: channel)
    log.add = { head in backend.seen.withLock { $0.append(head) } }
    do {
      try await body(backend)
    } catch {
      try? await channel.close()
      throw error
    }
    try await channel.close()
  }

  private init(channel: any Channel) { self.channel = channel }

  private final class Log: Sendable {
    private let action = Mutex<@Sendable (String) -> Void>({ _ in })
    var add: @Sendable (String) -> Void {
      get { action.withLock { $0 } }
      set { action.withLock { $0 = newValue } }
    }
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer
    private let log: Log
    private let answer: Answer
    private var received: [UInt8] = []
    private var isRaw = false

    init(_ log: Log, _ answer: @escaping Answer) {
      self.log = log
      self.answer = answer
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let bytes = unwrapInboundIn(data).readableBytesView
      guard !isRaw else {
        let text = String(decoding: bytes, as: UTF8.self).uppercased()
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: text)), promise: nil)
        return
      }
      received += bytes
      guard let end = received.firstRange(of: Array("\r\n\r\n".utf8)) else { return }
      let head = String(decoding: received[..<end.lowerBound], as: UTF8.self)
      let length =
        head.split(separator: "\r\n").first { $0.lowercased().hasPrefix("content-length:") }
        .flatMap { Int($0.dropFirst("content-length:".count).filter(\.isNumber)) } ?? 0
      guard received.count - end.upperBound >= length else { return }
      log.add(head)
      let response = answer(head, Array(received[end.upperBound...]))
      received = []
      isRaw = response.starts(with: Array("HTTP/1.1 101".utf8))
      context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: response)), promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      context.close(promise: nil)
    }
  }
}
