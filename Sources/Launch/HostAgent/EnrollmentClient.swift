import AdaptiveTimeout
import ClusterConfiguration
import Foundation
import HostEnrollment
import KubernetesClient
import KubernetesCore

/// Calls the enrollment routes of a cluster's servers. Follows redirects to the leader, and moves
/// on to the next server when one is unavailable.
final class EnrollmentClient {
  /// Every API server's certificate has this name, whatever address a host reaches it at.
  static let serverName: String = "kubernetes"
  /// Exceeds a server's own limit for a request. A hung server fails sooner, in the TLS handshake.
  static let longestTimeoutSeconds: Int64 = 70
  static let usualHandshakeSeconds: Int64 = 3

  /// The first is the one that responded last.
  private var servers: [HostPort]
  let authority: String
  /// The timeout of a request to a healthy cluster.
  var timeoutSeconds: Int64 {
    didSet { if timeoutSeconds != oldValue { timeout = Self.timeout(seconds: timeoutSeconds) } }
  }
  /// Applies from the next connection on.
  var handshakeTimeoutSeconds: Int64 = EnrollmentClient.usualHandshakeSeconds
  /// In milliseconds.
  private var timeout: AdaptiveTimeout
  private var connection: (server: HostPort, client: HTTPSClient)?
  /// Whether any server has accepted a request, even if it then failed.
  private(set) var hasReachedServer: Bool = false
  /// Why the latest attempt failed, if it did.
  private(set) var lastFailure: RetryPolicy.Failure = .unreachable

  /// - Parameter authority: The CA certificate that verifies the servers, in PEM.
  init(servers: [HostPort], authority: String, timeoutSeconds: Int64 = 10) {
    self.servers = servers
    self.authority = authority
    self.timeoutSeconds = timeoutSeconds
    timeout = Self.timeout(seconds: timeoutSeconds)
  }

  private static func timeout(seconds: Int64) -> AdaptiveTimeout {
    AdaptiveTimeout(minimum: Int(seconds) * 1_000, maximum: Int(longestTimeoutSeconds) * 1_000)
  }

  deinit { connection?.client.shutDown() }

  /// Closes the connection. The next request opens another.
  func disconnect() { connection.take()?.client.shutDown() }

  /// Replaces the list of servers, keeping the current one first.
  func follow(_ latest: [HostPort]) {
    guard !latest.isEmpty else { return }
    let current = servers.prefix(1).filter(latest.contains)
    servers = current + latest.filter { !current.contains($0) }.shuffled()
  }

  /// Makes the next request start with another server.
  func skipCurrentServer() { servers = Array(servers.dropFirst() + servers.prefix(1)) }

  /// Returns the cluster and the CA of a server whose certificate is verified.
  func authority(of server: HostPort) async throws -> AuthorityResponse {
    let answer = try await client(for: server).raw(method: "GET", path: Wire.authorityPath)
    return try Wire.decode(AuthorityResponse.self, from: answer.body)
  }

  /// Returns whether a server whose certificate is verified reports that it is ready.
  func isReady(_ server: HostPort) async -> Bool {
    (try? await client(for: server).raw(method: "GET", path: "/readyz"))?.status == 200
  }

  func join(_ request: JoinRequest, retrySeconds: Int) async throws -> JoinResponse {
    try await post(Wire.joinPath, body: Wire.encode(request), retrySeconds: retrySeconds)
  }

  func send(_ request: HostRequest, retrySeconds: Int) async throws -> HostResponse {
    try await post(Wire.hostPath, body: Wire.encode(request), retrySeconds: retrySeconds)
  }

  /// Sends a request that its caller repeats. After an overload, only the next call tries another
  /// server, because they all carry the same hosts.
  func sendPeriodic(_ request: HostRequest) async throws -> HostResponse {
    try await post(Wire.hostPath, body: Wire.encode(request), retrySeconds: 0, isPeriodic: true)
  }

  /// Tries every server at least once, and then until `retrySeconds` have passed without progress.
  ///
  /// - Throws: `EnrollmentError`; its code is 503 if the outcome is unknown.
  private func post<Response: Decodable>(
    _ path: String, body: [UInt8], retrySeconds: Int, isPeriodic: Bool = false
  ) async throws -> Response {
    let start = ContinuousClock.now
    var retry = EnrollmentRetry(budget: .seconds(retrySeconds))
    var pauses = RetryPolicy(unreachableMilliseconds: 200...800, overloadLimitMilliseconds: 3_200)
    while true {
      guard let server = servers.first else { throw EnrollmentError(503, "no server is known") }
      do {
        return try await post(path, body: body, to: server)
      } catch let error as EnrollmentError
        where [503, EnrollmentError.misdirected].contains(error.code)
      {
        let next = error.leader.flatMap { HostPort($0) } ?? servers[min(1, servers.count - 1)]
        servers = [next] + servers.filter { $0 != next && $0 != server }
        if next != server { servers.append(server) }
        if isPeriodic, lastFailure != .unreachable { throw error }
        switch retry.next(after: error, servers: servers.count, elapsed: .now - start) {
        case .retry: break
        case .retryAfterPause: try await pauses.wait(after: lastFailure)
        case .giveUp: throw error
        }
      }
    }
  }

  private func post<Response: Decodable>(_ path: String, body: [UInt8], to server: HostPort)
    async throws -> Response
  {
    let answer: HTTPAnswer
    lastFailure = .unreachable
    let start = ContinuousClock.now
    do {
      // A join is many reads and writes, which a retry would have to repeat.
      answer = try await client(for: server).raw(
        method: "POST", path: path, body: body,
        timeoutMilliseconds: path == Wire.joinPath ? timeout.maximum : timeout.value)
    } catch let status as APIStatus {
      lastFailure = RetryPolicy.Failure(status)
      // A server without a quorum accepts a request and then lets it time out.
      if status.code == 504 {
        hasReachedServer = true
        timeout.expire()
      }
      throw EnrollmentError(503, "https://\(server): \(status.message)")
    }
    hasReachedServer = true
    if answer.status == 200 {
      timeout.observe(Int((.now - start) / .milliseconds(1)))
      return try Wire.decode(Response.self, from: answer.body)
    }
    if answer.status == 429 {
      lastFailure = .overloaded(retryAfterSeconds: answer.retryAfterSeconds ?? 0)
    }
    throw (try? Wire.decode(EnrollmentError.self, from: answer.body))
      ?? EnrollmentError(
        answer.status == 429 || answer.status > 500 ? 503 : answer.status,
        "https://\(server) returned HTTP \(answer.status); see that server's log")
  }

  private func client(for server: HostPort) throws -> HTTPSClient {
    if let connection, connection.server == server { return connection.client }
    connection?.client.shutDown()
    var options = HTTPSClient.Options(
      userAgent: "taffrail-host", maximumConnections: 1, requestTimeoutSeconds: timeoutSeconds,
      retryBudgetMilliseconds: 0)
    options.handshakeTimeoutSeconds = handshakeTimeoutSeconds
    let client = try HTTPSClient(
      configuration: KubeConfiguration(
        server: "https://\(server)", certificateAuthority: Array(authority.utf8),
        tlsServerName: Self.serverName),
      options: options)
    connection = (server, client)
    return client
  }
}
