import KubernetesCore
import NIOCore
import NIOHTTP1
import Outbound

extension HTTPSClient {
  /// Runs one exchange, follows the redirects that the rules allow, and decompresses the response.
  func perform(
    for credential: IssuedCredential?, isLongRunning: Bool = false, maximumAge: TimeAmount? = nil,
    _ makeRequest: (_ isShared: Bool) -> HTTPExchange.Request
  ) async throws -> HTTPAnswer {
    var target: String?
    for _ in 0..<TransportRules.maximumRedirects {
      let response = try await pool.withConnection(
        for: credential, isLongRunning: isLongRunning, maximumAge: maximumAge
      ) { connection in
        var request = makeRequest(connection.isShared)
        if let target { request.head.uri = target }
        if rules != .failover, !isLongRunning {
          request.head.headers.add(name: "Accept-Encoding", value: "gzip")
        }
        let response = try await connection.perform(request)
        target = rules.redirect(
          of: response, from: request.head.uri, at: configuration.server,
          isRead: request.head.method == .GET)
        // A server without a quorum responds 503, and a new connection may reach another.
        return (response, reusable: response.keepsAlive && response.status != 503)
      }
      if target == nil { return rules == .failover ? response : try Self.decoded(response) }
    }
    throw Self.badGateway("stopped after \(TransportRules.maximumRedirects) redirects")
  }

  private static func decoded(_ response: HTTPAnswer) throws(APIStatus) -> HTTPAnswer {
    if (300..<400).contains(response.status), let location = response.header("Location") {
      // The query of a login page may hold a token.
      throw badGateway("not following a redirect to \(location.prefix { $0 != "?" }.prefix(200))")
    }
    guard !response.body.isEmpty, response.header("Content-Encoding")?.lowercased() == "gzip"
    else { return response }
    guard let body = GzipDecoder.decode(response.body, limit: ResponseReader.maximumBodyBytes)
    else { throw badGateway("the response is not valid gzip, or is too large") }
    var response = response
    response.body = body
    return response
  }

  private static func badGateway(_ cause: String) -> APIStatus {
    APIStatus(code: 502, reason: "Unknown", message: cause + "; check the server in the kubeconfig")
  }
}
