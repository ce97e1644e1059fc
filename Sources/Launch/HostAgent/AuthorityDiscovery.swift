import ClusterConfiguration
import Foundation
import HostEnrollment
import KubernetesClient
import KubernetesCore
import Supervision

/// Fetches a server's CA certificate and verifies it with a join token. Nothing secret is sent.
struct AuthorityDiscovery {
  /// A failure that can pass by itself while machines boot.
  private struct NotYet: Error { let message: String }

  let server: HostPort
  let token: JoinToken
  /// Whether `token` only carries the pin of the CA that the host already has.
  var isOwnPin: Bool = false

  /// - Parameter waitSeconds: The time for which a server may be unreachable, starting or skewed.
  /// - Throws: `OperationError` for those after that time, and at once for another CA.
  func run(waitSeconds: Int) async throws -> AuthorityResponse {
    let deadline = ContinuousClock.now + .seconds(waitSeconds)
    while true {
      do { return try await attempt() } catch let failure as NotYet {
        guard ContinuousClock.now < deadline else { throw OperationError(failure.message) }
        try await Task.sleep(for: .milliseconds(500))
      }
    }
  }

  private func attempt() async throws -> AuthorityResponse {
    let client = try HTTPSClient(
      configuration: KubeConfiguration(server: "https://\(server)", skipsVerification: true),
      options: .init(
        userAgent: "taffrail-host", requestTimeoutSeconds: EnrollmentClient.longestTimeoutSeconds))
    defer { client.shutDown() }
    let query = token.pin == nil ? "?\(Wire.tokenIDParameter)=\(token.id)" : ""
    let sent = Date()
    let answer: HTTPAnswer
    do {
      answer = try await client.raw(method: "GET", path: Wire.authorityPath + query)
    } catch let status as APIStatus {
      throw NotYet(
        message: "https://\(server) is unreachable (\(status.message)); check the URL, that the "
          + "server is running, and that no firewall blocks port \(server.port)")
    }
    if answer.status == 429 || answer.status > 500 {
      throw NotYet(
        message: "https://\(server) is starting or has no quorum (HTTP \(answer.status)); repeat "
          + "the command, with --wait to keep trying")
    }
    guard answer.status == 200,
      let response = try? Wire.decode(AuthorityResponse.self, from: answer.body)
    else {
      throw OperationError(
        "https://\(server) is not a server of a cluster formed by `taffrail init` (HTTP "
          + "\(answer.status)); check the URL")
    }
    if token.pin == nil, response.signature == nil {
      throw OperationError(
        "https://\(server) does not know the pre-shared token \(token.id), so the token was not "
          + "sent; check the URL, and that `taffrail token list` on a server shows it as valid")
    }
    guard token.trusts(response) else {
      if isOwnPin {
        throw OperationError(
          "https://\(server) belongs to another cluster than this host; check the URL")
      }
      throw OperationError(
        "the CA of https://\(server) does not match the token, so the token was not sent; check "
          + "that the URL and the token belong to the same cluster")
    }
    if let skew = JoinPolicy.clockSkew(server: response.time, sent: sent, received: Date()) {
      throw NotYet(message: skew)
    }
    return response
  }
}
