import Foundation
import HTTPServing
import KubernetesClient
import LogHistory
import NIOCore
import NIOPosix

/// The server of `taffrail ui`: one page on loopback that reads a cluster with a kubeconfig.
public struct TimelineServer: Sendable {
  private static let maximumConnections: Int = 256

  /// The page's address. It contains the token, so it grants the kubeconfig's view of the history.
  public let url: String
  private let listener: HTTPListener
  private let cluster: ClusterConnection

  /// Checks that the caller may read the history, then listens on 127.0.0.1.
  ///
  /// - Parameter port: 0 picks a free port.
  /// - Throws: `LogToolError` if the cluster is unreachable or denies access, or the port is taken.
  public static func start(kubeconfig: KubeConfiguration, port: UInt16) async throws
    -> TimelineServer
  {
    let cluster = ClusterConnection(kubeconfig)
    try await cluster.withHistory { _ in }
    // Learns the other servers now, in case this one fails before the page is opened.
    _ = try? await cluster.replicas()
    // 128 bits from the system's cryptographic generator.
    let token = (0..<32).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined()
    var limits = HTTPLimits()
    limits.maximumConnections = maximumConnections
    do {
      let listener = try await HTTPListener.start(
        name: "the timeline page", addresses: [("127.0.0.1", Int(port))], tls: nil,
        group: MultiThreadedEventLoopGroup.singleton, limits: limits,
        application: PageApplication(token: token, queries: PageQueries(cluster: cluster)))
      let bound = listener.boundAddresses.first?.port ?? Int(port)
      return TimelineServer(
        url: "http://127.0.0.1:\(bound)/\(token)/", listener: listener, cluster: cluster)
    } catch {
      cluster.shutDown()
      let cause = (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(error)"
      throw LogToolError("cannot listen on 127.0.0.1:\(port): \(cause); choose another --port")
    }
  }

  public func stop() async {
    await listener.stop()
    cluster.shutDown()
  }
}
