import HTTPRelay
import NIOCore
import NIOHTTP1

extension HTTPSClient {
  /// Sends another client's request with this client's credentials, on an HTTP/1.1 connection of its
  /// own, which can be upgraded.
  ///
  /// - Parameter request: Without an `Authorization` header. A kubeconfig that impersonates a user
  ///   replaces its impersonation.
  /// - Throws: As `BackendExchange.begin`, or `KubeConfigurationError`.
  package func forward(
    _ request: HTTPRequestHead, body: BackendExchange.Body, on eventLoop: any EventLoop
  ) async throws -> BackendExchange {
    var head = request
    head.uri = configuration.pathPrefix + request.uri
    head.headers = HTTPHeaders(
      request.headers.filter {
        configuration.impersonation == nil || !$0.name.lowercased().hasPrefix("impersonate-")
      }.map { ($0.name, $0.value) } + configuration.identityHeaders.map { ($0.name, $0.value) })
    head.headers.replaceOrAdd(name: "Host", value: configuration.authority)
    let credential = try await configuration.plugin?.credential()
    if let token = credential?.token {
      head.headers.replaceOrAdd(name: "Authorization", value: "Bearer \(token)")
    }
    var backend = Backend(
      host: connector.host, port: connector.port,
      tls: try connector.currentTLS(for: credential)?.http1Client())
    backend.proxy = connector.proxy
    let exchange = try await BackendExchange.begin(head, body: body, to: backend, on: eventLoop)
    if exchange.head.status == .unauthorized, let credential {
      await configuration.plugin?.discard(credential)
    }
    return exchange
  }
}
