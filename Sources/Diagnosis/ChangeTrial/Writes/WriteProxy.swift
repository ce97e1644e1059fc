import ClusterConfiguration
import Foundation
import HTTPServing
import KubernetesClient
import NIOPosix
import NIOSSL
import PastCluster

/// A port on 127.0.0.1 that passes a command's requests to the cluster, as the user.
///
/// Each run has its own CA and token, so that no other local user can borrow the credentials.
struct WriteProxy: Sendable {
  /// The address of the proxy, with its token.
  let configuration: KubeConfiguration
  /// A private directory, which `stop` removes.
  let directory: String
  let application: ProxyApplication
  private let listener: HTTPListener

  /// The caller must call `stop`.
  init(_ application: ProxyApplication, namespace: String) async throws {
    self.application = application
    let directory = try PrivateDirectory.create("taffrail-try")
    self.directory = directory
    do {
      let pki = try StandalonePKI.ensure(directory: "\(directory)/pki", hosts: [])
      var tls = TLSConfiguration.makeServerConfiguration(
        certificateChain: try NIOSSLCertificate.fromPEMFile(pki.api.certificate).map {
          .certificate($0)
        }, privateKey: .privateKey(try NIOSSLPrivateKey(file: pki.api.key, format: .pem)))
      (tls.minimumTLSVersion, tls.applicationProtocols) = (.tlsv12, ["http/1.1"])
      let context = try NIOSSLContext(configuration: tls)
      let authority = Array(try Data(contentsOf: URL(fileURLWithPath: pki.authority)))
      var limits = HTTPLimits()
      limits.maximumConnections = 1_024
      listener = try await HTTPListener.start(
        name: "the proxy of try", addresses: [("127.0.0.1", 0)],
        tls: { ListenerTLS(context: context) { _, _, peer in peer.succeed(.none) } },
        group: MultiThreadedEventLoopGroup.singleton, limits: limits, application: application)
      configuration = try KubeConfiguration(
        server: "https://127.0.0.1:\(listener.boundAddresses.first?.port ?? 0)",
        certificateAuthority: authority, token: application.token, namespace: namespace)
    } catch {
      try? FileManager.default.removeItem(atPath: directory)
      throw error
    }
  }

  /// Returns when each write that was passed on has had its response or its timeout.
  func stop() async {
    await application.finishWrites()
    await listener.stop()
    try? FileManager.default.removeItem(atPath: directory)
  }
}
