import ConnectionSupport
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import NIOCore
import Outbound
import Synchronization
import UserText

/// The gRPC connection to one etcd member.
final class EtcdChannel: Sendable {
  typealias Transport = HTTP2ClientTransport.Posix

  private struct Streams {
    var tasks: Set<Task<Void, any Error>> = []
    var isClosed: Bool = false
  }

  /// Makes a member without a leader reject calls and end streams instead of waiting.
  static let metadata: Metadata = ["hasleader": "true"]
  private static let maximumMessageBytes: Int = 128 << 20

  let endpoint: EtcdConfiguration.Endpoint
  /// The URL and its proxy, for messages.
  let route: String
  let opened: ContinuousClock.Instant = .now
  private let client: GRPCClient<Transport>
  private let connection: Task<Void, Never>
  private let streams: Mutex<Streams> = Mutex(Streams())

  var kv: Etcdserverpb_KV.Client<Transport> { .init(wrapping: client) }
  var watch: Etcdserverpb_Watch.Client<Transport> { .init(wrapping: client) }
  var lease: Etcdserverpb_Lease.Client<Transport> { .init(wrapping: client) }
  var maintenance: Etcdserverpb_Maintenance.Client<Transport> { .init(wrapping: client) }

  /// Reads the TLS files, so each new channel picks up renewed certificates.
  init(to endpoint: EtcdConfiguration.Endpoint, _ configuration: EtcdConfiguration)
    throws(EtcdError)
  {
    let connector = try Self.connector(endpoint, configuration)
    let transport: Transport
    do {
      transport = try Transport(
        target: Self.target(connector.peer),
        transportSecurity: endpoint.usesTLS ? .customSecure : .plaintext,
        config: Self.transportConfiguration(connector), eventLoopGroup: EtcdLoop.shared.loop)
    } catch {
      throw .unusable("cannot connect to etcd at \(endpoint.url): \(error)")
    }
    let client = GRPCClient(transport: transport)
    self.endpoint = endpoint
    route = endpoint.url + (connector.proxy.map { " through the proxy \($0.authority)" } ?? "")
    self.client = client
    connection = Task(executorPreference: EtcdLoop.shared) { try? await client.runConnections() }
  }

  static func options(timeout: Duration?) -> CallOptions {
    var options = CallOptions.defaults
    options.timeout = timeout
    options.waitForReady = false
    options.maxRequestMessageBytes = maximumMessageBytes
    options.maxResponseMessageBytes = maximumMessageBytes
    return options
  }

  /// Runs a call that has no gRPC deadline, and cancels it after `timeout`.
  ///
  /// For frequent calls: a gRPC deadline costs a task group and a Dispatch timer, which wakes
  /// another thread. The caller's cancellation does not reach `body`.
  func call<Response: Sendable>(
    within timeout: Duration, _ body: @escaping @Sendable () async throws -> Response
  ) async throws -> Response {
    let task = Task(executorPreference: EtcdLoop.shared) { try await body() }
    let timer = EtcdLoop.shared.loop.scheduleTask(in: TimeAmount(timeout)) { task.cancel() }
    defer { timer.cancel() }
    do {
      return try await task.value
    } catch  where task.isCancelled {
      throw EtcdError.unavailable("etcd at \(endpoint.url) did not respond within \(timeout)")
    }
  }

  /// Runs a call without a timeout, and cancels it when the channel closes.
  func stream(_ body: @escaping @Sendable () async throws -> Void) async throws {
    let task = Task(executorPreference: EtcdLoop.shared) { try await body() }
    let isClosed = streams.withLock { streams in
      streams.tasks.insert(task)
      return streams.isClosed
    }
    defer { streams.withLock { _ = $0.tasks.remove(task) } }
    if isClosed { task.cancel() }
    let result = await withTaskCancellationHandler {
      await task.result
    } onCancel: {
      task.cancel()
    }
    guard !task.isCancelled else {
      throw EtcdError.unavailable("the connection to \(endpoint.url) was closed")
    }
    try result.get()
  }

  /// Cancels the streams and lets the other calls finish.
  func close() {
    let tasks = streams.withLock { streams in
      streams.isClosed = true
      return streams.tasks
    }
    for task in tasks { task.cancel() }
    client.beginGracefulShutdown()
    // A silent member never completes a graceful shutdown.
    Task { [connection] in
      try? await Task.sleep(for: .seconds(30))
      connection.cancel()
    }
  }

  private static func target(_ peer: (host: String, port: Int)) -> any ResolvableTarget {
    switch try? NIOCore.SocketAddress(ipAddress: peer.host, port: peer.port) {
    case .v4: .ipv4(address: peer.host, port: peer.port)
    case .v6: .ipv6(address: peer.host, port: peer.port)
    default: .dns(host: peer.host, port: peer.port)
    }
  }

  private static func connector(
    _ endpoint: EtcdConfiguration.Endpoint, _ configuration: EtcdConfiguration
  ) throws(EtcdError) -> Connector {
    var connector = Connector(host: endpoint.host, port: endpoint.port)
    guard endpoint.usesTLS else { return connector }
    do {
      connector.proxy = try ProxyRules.environment.proxy(host: endpoint.host, port: endpoint.port)
    } catch {
      throw .unusable("\(error)")
    }
    do {
      let bundle = try configuration.caFile.map { try UserText.bytes(at: $0) }
      let credentials = try configuration.credentials.map {
        (certificate: try UserText.bytes(at: $0.certificate), key: try UserText.bytes(at: $0.key))
      }
      connector.tls = TLSClient(
        context: try TLSClientContext(
          trust: bundle.map { .bundle($0) } ?? .system, certificate: credentials?.certificate ?? [],
          key: credentials?.key ?? [], applicationProtocols: ["h2"]))
    } catch {
      throw .unusable(
        "cannot load the files of --etcd-cafile, --etcd-certfile and --etcd-keyfile: \(error)")
    }
    return connector
  }

  private static func transportConfiguration(_ connector: Connector) -> Transport.Config {
    .defaults { config in
      config.http2.authority = Connector.authority(host: connector.host, port: connector.port)
      config.backoff = .init(
        initial: .milliseconds(100), max: .seconds(1), multiplier: 1.6, jitter: 0.2)
      // Coalesces the writes of one turn of the event loop, without a timer's delay.
      config.connection.flushCoalescing = .init(maxFlushDelay: .zero, maxBytes: 64 << 10)
      config.channelDebuggingCallbacks.onCreateTCPConnection = { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(
            PingAnswerer(), position: .after(connector.prepare(channel)))
        }
      }
    }
  }
}
