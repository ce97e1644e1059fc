import KubernetesClient
import NIOCore
import NIOPosix

/// A node's two clients of the API, each with one HTTP/2 connection.
struct NodeClients: Sendable {
  /// For watches, and for all requests but heartbeats.
  let main: HTTPSClient
  /// For the Lease and the node status, which must not wait behind the traffic of pods.
  let heartbeat: HTTPSClient

  /// Does not connect yet.
  ///
  /// - Throws: `KubeConfigurationError` if the credentials are unusable.
  init(
    configuration: KubeConfiguration, nodeName: String,
    group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
  ) throws {
    // Nodes that start together must not renew their watches together.
    var options = HTTPSClient.Options(
      userAgent: "kubelet/\(nodeName)", watchTimeoutSeconds: .random(in: 300...480))
    // When all nodes connect at once, they queue in the servers' backlogs. With a shorter limit
    // the servers would serve only handshakes whose clients have given up.
    options.handshakeTimeoutSeconds = 30
    // Each unfinished list holds a snapshot on the server, which keeps few of them in memory.
    options.pageSize = 2_000
    // Bounds the data in flight when all nodes list at once, and the queue ahead of a response.
    options.receiveWindowBytes = 256 << 10
    // With that window, a page can take longer than a request's timeout on a slow link.
    options.extendsTimeoutOnProgress = true
    var heartbeatOptions = options
    heartbeatOptions.maximumConnections = 2
    // Bookmarks then make PINGs needless, and a slow server is not sent every watch again. The
    // host's proxy and TCP keepalives notice a failed server sooner.
    options.silenceTimeoutSeconds = 50
    main = try HTTPSClient(configuration: configuration, options: options, group: group)
    heartbeat = main.withSeparateConnection(options: heartbeatOptions)
  }

  func shutDown() {
    main.shutDown()
    heartbeat.shutDown()
  }
}
