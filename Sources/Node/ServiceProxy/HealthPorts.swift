import JSONDocument
import KubernetesCore
import Logging
import Synchronization

/// The ports of the node that tell how its proxy is, and where services have endpoints on it.
actor HealthPorts {
  /// Upstream's.
  static let proxyPort = 10256
  /// Upstream's too, for who is on the node: by it tests and tools learn how services are forwarded.
  static let statusPort = 10249
  private static let statusPages = ["/proxyMode": "nftables", "/healthz": "ok"]

  private nonisolated let health = Mutex(ProxyHealth())
  private nonisolated let checks = Mutex<[Int: ServiceTable.HealthCheck]>([:])
  private let node: @Sendable () -> JSONValue?
  private let logger: Logger
  private var servers: [Int: HealthServer] = [:]
  private var retry: Task<Void, Never>?

  /// A port that is taken is tried again after this.
  private static let retrySeconds = 30

  /// - Parameter node: as the API has it; nil: it is not there.
  init(node: @escaping @Sendable () -> JSONValue?, logger: Logger) {
    self.node = node
    self.logger = logger
  }

  nonisolated func changed() { health.withLock { $0.changed(at: .now) } }

  nonisolated func updated() { health.withLock { $0.updated(at: .now) } }

  /// Serves the proxy's own ports and those of services, and no others.
  func serve(_ new: [ServiceTable.HealthCheck]) async {
    let byPort = Dictionary(new.map { ($0.port, $0) }, uniquingKeysWith: { first, _ in first })
    checks.withLock { $0 = byPort }
    await serve(byPort)
  }

  private func serve(_ byPort: [Int: ServiceTable.HealthCheck]) async {
    let wanted = Set(byPort.keys).union([Self.proxyPort, Self.statusPort])
    for (port, server) in servers where !wanted.contains(port) {
      servers[port] = nil
      await server.shutDown()
    }
    var isComplete = true
    for port in wanted.sorted() where servers[port] == nil {
      do {
        let host = port == Self.statusPort ? "127.0.0.1" : "0.0.0.0"
        servers[port] = try await HealthServer.start(host: host, port: port) { [weak self] path in
          self?.answer(port, path)
        }
      } catch {
        isComplete = false
        let service = byPort[port].map { " of \($0.namespace)/\($0.service)" } ?? ""
        logger.warning("cannot serve health check port \(port)\(service): \(error)")
      }
    }
    if isComplete || retry != nil { return }
    retry = Task { [weak self] in
      guard (try? await Task.sleep(for: .seconds(Self.retrySeconds))) != nil else { return }
      await self?.serveAgain()
    }
  }

  private func serveAgain() async {
    retry = nil
    await serve(checks.withLock { $0 })
  }

  func shutDown() async {
    retry?.cancel()
    for server in servers.values { await server.shutDown() }
    servers = [:]
  }

  nonisolated func answer(_ port: Int, _ path: String) -> HealthAnswer? {
    let (health, now) = (health.withLock { $0 }, Timestamp.now)
    if let check = checks.withLock({ $0[port] }) {
      return check.answer(isProxyHealthy: health.isHealthy(at: now))
    }
    if port == Self.statusPort {
      return Self.statusPages[path].map { HealthAnswer(isGood: true, body: $0, isText: true) }
    }
    switch path {
    case "/healthz": return health.answer(node: .init(node()), at: now)
    case "/livez": return health.answer(node: nil, at: now)
    default: return nil
    }
  }
}
