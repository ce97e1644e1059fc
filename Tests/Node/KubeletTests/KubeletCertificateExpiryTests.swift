import Foundation
import NIOCore
import NIOPosix
import NIOSSL
import Testing

@testable import ClusterConfiguration
@testable import Kubelet

@Suite struct KubeletCertificateExpiryTests {
  private typealias Connection = NIOAsyncChannel<ByteBuffer, ByteBuffer>

  /// Connects as the administrator and verifies the kubelet's certificate.
  private func connect(to server: KubeletServer, keys: StandalonePKI) async throws -> Connection {
    var tls = TLSConfiguration.makeClientConfiguration()
    tls.trustRoots = .file(keys.authority)
    tls.certificateVerification = .noHostnameVerification
    tls.certificateChain = try NIOSSLCertificate.fromPEMFile(keys.admin.certificate).map {
      .certificate($0)
    }
    tls.privateKey = .privateKey(try NIOSSLPrivateKey(file: keys.admin.key, format: .pem))
    let context = try NIOSSLContext(configuration: tls)
    return try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .connect(host: "127.0.0.1", port: server.boundPort) { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(
            NIOSSLClientHandler(context: context, serverHostname: nil))
          return try Connection(wrappingChannelSynchronously: channel)
        }
      }
  }

  private func status(on connection: Connection) async throws -> String {
    try await connection.executeThenClose { inbound, outbound in
      try await outbound.write(ByteBuffer(string: "GET /healthz HTTP/1.1\r\nHost: node\r\n\r\n"))
      for try await buffer in inbound { return String(String(buffer: buffer).prefix(12)) }
      throw ChannelError.eof
    }
  }

  @Test func expiredClientIsRejectedAndRenewedServingCertificateIsUsed() async throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    let keys = try StandalonePKI.ensure(directory: folder, hosts: [])
    let server = try await KubeletServer.start(
      KubeletServer.Configuration(
        host: "127.0.0.1", port: 0, certificatePath: keys.api.certificate,
        keyPath: keys.api.key, clientAuthorityPath: keys.authority),
      access: NodeAccess(nodeName: "node") { _, review in review },
      sources: KubeletServer.Sources(
        log: { _, _, _, _ in nil }, stream: { _ throws(PodStream.Failure) in "" },
        page: { _ in "" }))
    var response: String?
    // The lifetime doubles if other tests delay the handshake beyond it, which fails the connection.
    for seconds in [3, 6, 12, 24, 48] where response == nil {
      _ = try StandalonePKI.ensure(directory: folder, hosts: [], lifetimeSeconds: seconds)
      let expired = ContinuousClock.now + .seconds(seconds + 2)
      let early = try await connect(to: server, keys: keys)
      try await Task.sleep(until: expired)
      response = try? await status(on: early)
    }
    #expect(response == "HTTP/1.1 401")
    // Both certificates have expired: the kubelet's is replaced while it runs.
    _ = try StandalonePKI.ensure(directory: folder, hosts: [])
    #expect(try await status(on: connect(to: server, keys: keys)) == "HTTP/1.1 200")
    await server.shutDown()
  }
}
