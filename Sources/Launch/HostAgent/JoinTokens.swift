import ChildProcesses
import ClusterConfiguration
import Foundation
import HostEnrollment
import KubernetesClient
import Supervision

/// `taffrail token`: manages join tokens through the kubeconfig of a server host.
public final class JoinTokens: Sendable {
  /// The wait for a server that has just been started.
  private static let startupSeconds: Int = 30
  private static let namespace: String = "kube-system"

  /// The address that joining hosts contact.
  public let server: HostPort
  private let home: TaffrailHome
  private let pin: String
  private let client: HTTPSClient

  /// Connects to the API, waiting for it if the host is starting.
  public init(home: TaffrailHome) async throws {
    let configured = try ConfiguredHost(home: home)
    guard let server = configured.host.server else {
      throw OperationError("this host is a worker; manage tokens on a server host")
    }
    guard let pin = JoinToken.pin(ofAuthority: configured.authority) else {
      throw HomeError(
        path: home.authorityFile, message: "is corrupt; restart the service to repair it")
    }
    self.server = server.apiAddress
    self.home = home
    self.pin = pin
    client = try HTTPSClient(
      configuration: KubeConfiguration.load(path: home.kubeconfig),
      options: .init(
        userAgent: "taffrail-token", maximumConnections: 1,
        requestTimeoutSeconds: EnrollmentClient.longestTimeoutSeconds))
    try await waitForAPI()
  }

  deinit { client.shutDown() }

  /// - Parameter lifetimeSeconds: Nil creates a token that does not expire.
  public func create(role: TokenRecord.Role, lifetimeSeconds: Int?) async throws -> JoinToken {
    let token = JoinToken(pin: pin)
    // The Secret stores whole seconds.
    let now = Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded(.up))
    let record = TokenRecord(
      token: token, role: role, expiry: lifetimeSeconds.map { now + TimeInterval($0) })
    _ = try await client.create(.secrets, namespace: Self.namespace, object: record.object)
    return token
  }

  public func list() async throws -> [TokenRecord] {
    try await client.list(
      .secrets, namespace: Self.namespace,
      options: ListOptions(fieldSelector: "type=\(TokenRecord.secretType)")
    ).items.compactMap(TokenRecord.init)
  }

  /// Revokes a token. Hosts that joined with it stay in the cluster.
  public func delete(id: String) async throws {
    guard try await list().contains(where: { $0.id == id }) else {
      throw OperationError("there is no token with the ID \(id); see `taffrail token list`")
    }
    try await client.delete(
      .secrets, namespace: Self.namespace, name: TokenRecord.objectName(id: id),
      options: DeleteOptions())
  }

  private func waitForAPI() async throws {
    if let notes = HostNotes(home: home), notes.isHeld {
      throw OperationError(notes.messages.joined())
    }
    let deadline = ContinuousClock.now + .seconds(Self.startupSeconds)
    while (try? await client.raw(method: "GET", path: "/readyz"))?.status != 200 {
      guard home.supervisor != nil else {
        throw OperationError(
          "this host is not running; start it with `systemctl start taffrail` or `taffrail run`")
      }
      guard ContinuousClock.now < deadline else {
        throw OperationError(
          "the API is not ready after \(Self.startupSeconds) s; see `taffrail status` and "
            + "the logs in \(home.logsFolder)")
      }
      try await Task.sleep(for: .milliseconds(100))
    }
  }
}
