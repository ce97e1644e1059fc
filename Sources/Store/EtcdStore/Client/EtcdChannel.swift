import ConnectionSupport
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import NIOCore
import NIOSSL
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
    let transport: Transport
    do {
      transport = try Transport(
        target: Self.target(endpoint),
        transportSecurity: try Self.security(endpoint, configuration),
        config: Self.transportConfiguration, eventLoopGroup: EtcdLoop.shared.loop)
    } catch {
      if configuration.caFile == nil,
        (try? NIOSSLContext(configuration: .makeClientConfiguration())) == nil
      {
        throw .unusable(
          "this machine has no usable system CA certificates to verify etcd with; pass "
            + "--etcd-cafile, or install the ca-certificates package")
      }
      throw .unusable(
        "cannot load the etcd CA, certificate and key; they must be PEM files (\(error))")
    }
    let client = GRPCClient(transport: transport)
    self.endpoint = endpoint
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

  private static func target(_ endpoint: EtcdConfiguration.Endpoint) -> any ResolvableTarget {
    switch try? NIOCore.SocketAddress(ipAddress: endpoint.host, port: endpoint.port) {
    case .v4: .ipv4(address: endpoint.host, port: endpoint.port)
    case .v6: .ipv6(address: endpoint.host, port: endpoint.port)
    default: .dns(host: endpoint.host, port: endpoint.port)
    }
  }

  private static func security(
    _ endpoint: EtcdConfiguration.Endpoint, _ configuration: EtcdConfiguration
  ) throws -> Transport.TransportSecurity {
    guard endpoint.usesTLS else { return .plaintext }
    let authorities = try configuration.caFile.map { try PEMFile.certificates(at: $0) }
    let credentials = try configuration.credentials.map {
      (
        chain: try PEMFile.certificates(at: $0.certificate).map { try $0.toDERBytes() },
        key: try UserText.normalizedBytes(at: $0.key)
      )
    }
    let roots = try authorities?.map { try $0.toDERBytes() }
    return .tls { tls in
      tls.serverCertificateVerification = .fullVerification
      if let roots { tls.trustRoots = .certificates(roots.map { .bytes($0, format: .der) }) }
      if let credentials {
        tls.certificateChain = credentials.chain.map { .bytes($0, format: .der) }
        tls.privateKey = .bytes(credentials.key, format: .pem)
      }
    }
  }

  private static var transportConfiguration: Transport.Config {
    .defaults { config in
      config.backoff = .init(
        initial: .milliseconds(100), max: .seconds(1), multiplier: 1.6, jitter: 0.2)
      // Coalesces the writes of one turn of the event loop, without a timer's delay.
      config.connection.flushCoalescing = .init(maxFlushDelay: .zero, maxBytes: 64 << 10)
      config.channelDebuggingCallbacks.onCreateTCPConnection = { channel in
        channel.eventLoop.makeCompletedFuture {
          let pipeline = channel.pipeline.syncOperations
          let tls = try? pipeline.handler(type: NIOSSLClientHandler.self)
          try pipeline.addHandler(PingAnswerer(), position: tls.map { .after($0) } ?? .first)
        }
      }
    }
  }
}
