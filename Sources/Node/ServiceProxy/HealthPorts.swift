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

  private struct Listener: Hashable {
    var family: IPFamily
    var port: Int
  }

  private nonisolated let health = Mutex(ProxyHealth())
  private nonisolated let checks = Mutex<[IPFamily: [Int: ServiceTable.HealthCheck]]>([:])
  private let families: [IPFamily]
  private let node: @Sendable () -> JSONValue?
  private let logger: Logger
  private var servers: [Listener: HealthServer] = [:]
  private var retry: Task<Void, Never>?
  /// The last update of `servers`. Each waits for the one before, so no port is bound twice.
  private var update: Task<Void, Never>?

  /// A port that is taken is tried again after this.
  private static let retrySeconds = 30

  /// - Parameter node: as the API has it; nil: it is not there.
  init(families: [IPFamily], node: @escaping @Sendable () -> JSONValue?, logger: Logger) {
    self.families = families
    self.node = node
    self.logger = logger
  }

  nonisolated func changed(_ family: IPFamily) { health.withLock { $0.changed(family, at: .now) } }

  nonisolated func updated(_ family: IPFamily) { health.withLock { $0.updated(family, at: .now) } }

  /// Replaces the health checks of one family. `serve` then opens and closes their ports.
  nonisolated func set(_ new: [ServiceTable.HealthCheck], of family: IPFamily) {
    let byPort = Dictionary(new.map { ($0.port, $0) }, uniquingKeysWith: { first, _ in first })
    checks.withLock { $0[family] = byPort }
  }

  /// Serves the proxy's own ports and those of services, and no others.
  func serve() async {
    let next = Task { [update] in
      await update?.value
      await updateServers()
    }
    update = next
    await next.value
  }

  private func updateServers() async {
    let ports = checks.withLock { $0.values.flatMap(\.keys) } + [Self.proxyPort]
    let wanted = Set(
      families.flatMap { family in ports.map { Listener(family: family, port: $0) } }
    )
    .union([Listener(family: .ipv4, port: Self.statusPort)])
    for (listener, server) in servers where !wanted.contains(listener) {
      servers[listener] = nil
      await server.shutDown()
    }
    var isComplete = true
    for listener in wanted where servers[listener] == nil {
      let (family, port) = (listener.family, listener.port)
      do {
        let host = port == Self.statusPort ? "127.0.0.1" : family.unspecifiedAddress
        servers[listener] = try await HealthServer.start(host: host, port: port) { [weak self] in
          self?.answer(port, $0, family: family)
        }
      } catch {
        isComplete = false
        let service = check(port, family).map { " of \($0.namespace)/\($0.service)" } ?? ""
        logger.warning("cannot serve \(family) health check port \(port)\(service): \(error)")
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
    await serve()
  }

  func shutDown() async {
    retry?.cancel()
    await update?.value
    retry?.cancel()
    for server in servers.values { await server.shutDown() }
    servers = [:]
  }

  /// A load balancer may probe a single-stack Service over the node's other family.
  private nonisolated func check(_ port: Int, _ family: IPFamily) -> ServiceTable.HealthCheck? {
    checks.withLock { $0[family]?[port] ?? $0.values.compactMap { $0[port] }.first }
  }

  nonisolated func answer(_ port: Int, _ path: String, family: IPFamily) -> HealthAnswer? {
    let (health, now) = (health.withLock { $0 }, Timestamp.now)
    if let check = check(port, family) {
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
