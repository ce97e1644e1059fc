import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import NIOSSL
import Raft
import TestSupport
import Testing

@testable import EventStore

/// A peer of 0.6.0 negotiates no protocol, and closes a connection on an unknown frame.
@Suite struct EarlierPeerTests {
  private struct Seen: Sendable {
    var purposes: Set<PeerHello.Purpose> = []
    var probes: Int = 0
    var raftMessages: Int = 0
  }

  /// Welcomes every connection, and counts its frames.
  private final class Listener: ChannelInboundHandler, Sendable {
    typealias InboundIn = PeerFrame
    let seen: NIOLockedValueBox<Seen> = NIOLockedValueBox(Seen())

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      switch unwrapInboundIn(data) {
      case .hello(let hello):
        seen.withLockedValue { _ = $0.purposes.insert(hello.purpose) }
        var buffer = ByteBuffer()
        PeerFrame.welcome.encode(into: &buffer)
        context.channel.writeAndFlush(buffer, promise: nil)
      case .messages(let messages):
        seen.withLockedValue { seen in
          for case .probe in messages { seen.probes += 1 }
          for case .raft in messages { seen.raftMessages += 1 }
        }
      default: break
      }
    }
  }

  @Test(arguments: [false, true])
  func probesAndTheLaneNeedTheNegotiatedProtocol(negotiates: Bool) async throws {
    let directory = try TemporaryDirectory()
    let authority = try TestAuthority(folder: directory.path)
    let files = try authority.issue("peer-2")
    var tls = TLSConfiguration.makeServerConfiguration(
      certificateChain: try NIOSSLCertificate.fromPEMFile(files.certificate).map {
        .certificate($0)
      }, privateKey: .privateKey(try NIOSSLPrivateKey(file: files.key, format: .pem)))
    if negotiates { tls.applicationProtocols = [PeerFrame.extendedProtocol] }
    let (context, listener) = (try NIOSSLContext(configuration: tls), Listener())
    let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandlers(
            NIOSSLServerHandler(context: context), PeerFrameHandler(), listener)
        }
      }
      .bind(host: "127.0.0.1", port: 0).get()
    var configuration = ReplicaConfiguration(
      clusterID: 77, id: 1, dataDirectory: directory.path + "/1",
      peers: [.init(id: 2, host: "127.0.0.1", port: try #require(server.localAddress?.port))],
      tls: try authority.issue("peer-1"))
    configuration.emptyFolder = .begins
    let replica = try await Replica.start(configuration: configuration, logger: quietLogger())
    // Pre-votes are at least 10 ticks apart, so these span two intervals of the probes.
    try await eventually("21 pre-votes") { listener.seen.withLockedValue { $0.raftMessages > 20 } }
    let seen = listener.seen.withLockedValue { $0 }
    #expect(seen.purposes == (negotiates ? [.messages, .lane] : [.messages]))
    #expect((seen.probes > 0) == negotiates)
    await replica.shutdown()
    try await server.close()
    withExtendedLifetime(directory) {}
  }
}
