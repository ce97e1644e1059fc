import HTTPServing
import LogHistory
import MetricFamilies
import NIOCore
import NIOHTTP1
import NIOPosix

/// Serves `/livez`, `/readyz` and Prometheus' `/metrics` over plain HTTP, without authentication.
public final class MonitoringServer: Sendable {
  private let host: String
  private let port: Int
  private let unreadiness: @Sendable () async -> String?
  private let metrics: @Sendable () async -> [MetricFamily]

  /// - Parameters:
  ///   - unreadiness: Returns nil while the process is ready, or else the body of a 503.
  ///   - metrics: Called for each scrape. The server adds the `process_` families.
  public init(
    host: String, port: Int, unreadiness: @escaping @Sendable () async -> String?,
    metrics: @escaping @Sendable () async -> [MetricFamily]
  ) {
    self.host = host
    self.port = port
    self.unreadiness = unreadiness
    self.metrics = metrics
  }

  /// Listens for the duration of `body`.
  ///
  /// - Throws: `LogToolError`, before `body` starts, if the address cannot be bound.
  public func serve(during body: () async throws -> Void) async throws {
    var limits = HTTPLimits()
    (limits.maximumConnections, limits.maximumBodyBytes) = (64, 1 << 10)
    let listener: HTTPListener
    do {
      listener = try await HTTPListener.start(
        name: "the metrics listener", addresses: [(host, port)], tls: nil,
        group: MultiThreadedEventLoopGroup.singleton, limits: limits, application: self)
    } catch {
      throw LogToolError("cannot listen on port \(port): \(error); check --metrics-listen")
    }
    do { try await body() } catch {
      await listener.stop()
      throw error
    }
    await listener.stop()
  }

  fileprivate func respond(to head: HTTPRequestHead) async -> HTTPResponse {
    guard head.method == .GET || head.method == .HEAD else {
      return Self.response(.methodNotAllowed, "use GET\n")
    }
    switch head.uri.prefix(while: { $0 != "?" }) {
    case "/livez": return Self.response(.ok, "ok\n")
    case "/readyz":
      guard let reason = await unreadiness() else { return Self.response(.ok, "ok\n") }
      return Self.response(.serviceUnavailable, reason + "\n")
    case "/metrics":
      return Self.response(.ok, MetricFamily.text(await metrics() + ProcessUsage.read().families))
    default: return Self.response(.notFound, "use /livez, /readyz or /metrics\n")
    }
  }

  private static func response(_ status: HTTPResponseStatus, _ text: String) -> HTTPResponse {
    HTTPResponse(
      status: status, contentType: "text/plain; version=0.0.4; charset=utf-8",
      bytes: Array(text.utf8))
  }
}

extension MonitoringServer: HTTPApplication {
  package var indexedHeaders: [String] { [] }

  package func accept(_ head: HTTPRequestHead) -> any PendingRequest {
    MonitoringRequest(server: self, head: head)
  }

  package func response(to rejection: HTTPRejection) -> HTTPResponse {
    Self.response(.badRequest, "invalid request\n")
  }
}

private final class MonitoringRequest: PendingRequest {
  let policy: RequestPolicy = RequestPolicy()
  private let server: MonitoringServer
  private let head: HTTPRequestHead

  init(server: MonitoringServer, head: HTTPRequestHead) {
    self.server = server
    self.head = head
  }

  func timeout() -> RequestTimeout { .milliseconds(10_000) }

  func decideEarly(peer: PeerIdentity) -> EarlyDecision { .takeBody(of: "monitoring") }

  func respond(body: ByteBuffer, streamed: StreamedRequest?, peer: PeerIdentity) async
    -> HTTPResponse
  {
    await server.respond(to: head)
  }
}
