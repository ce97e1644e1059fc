import HTTPRelay
import HTTPServing
import KubernetesCore
import NIOCore
import NIOHTTP1

/// A stream into a pod for a client that speaks by WebSocket messages what nodes only take as SPDY.
struct PodStreamUpgrade: Sendable {
  /// What the client's messages carry.
  enum Payload: Sendable {
    /// The streams of a command.
    case channels(PodStreamChannels)
    /// The bytes of the node's own protocol.
    case bytes
  }

  private static let channels = "v5.channel.k8s.io"
  private static let portForward = "SPDY/3.1+portforward.k8s.io"

  private let handshake: WebSocketHandshake
  private let subprotocol: String
  private let payload: Payload

  /// Nil where the node can be asked for the client's protocol itself.
  ///
  /// - Throws: 400 where the client asks for a WebSocket that can't be.
  init?(_ headers: HTTPHeaders, subresource: String, _ options: ConnectOptions) throws(APIStatus) {
    guard let handshake = try WebSocketHandshake(headers) else { return nil }
    self.handshake = handshake
    let isPortForward = subresource == "portforward"
    subprotocol = isPortForward ? Self.portForward : Self.channels
    payload = isPortForward ? .bytes : .channels(PodStreamChannels(options))
    guard handshake.subprotocols.contains(subprotocol) else { return nil }
  }

  /// The headers of the request to the node, made of the client's.
  func forwarded(_ headers: HTTPHeaders) -> HTTPHeaders {
    var headers = headers.without { $0.lowercased().hasPrefix("sec-websocket-") }
    headers.replaceOrAdd(name: "Upgrade", value: "SPDY/3.1")
    headers.replaceOrAdd(
      name: "X-Stream-Protocol-Version",
      value: subprotocol == Self.portForward ? "portforward.k8s.io" : "v4.channel.k8s.io")
    return headers
  }

  /// Asks the node, and answers the client.
  ///
  /// A failure ends the handshake, as when upstream's kubelet takes the WebSocket. Older kubectls can
  /// miss an error that directly follows the handshake, and then exit with 0.
  func answer(_ request: APIRequest, _ streamed: StreamedRequest, to route: ReverseProxy.Route)
    async throws(ReverseProxy.Failure) -> HTTPResponse
  {
    var request = request
    request.headers = forwarded(request.headers)
    let exchange = try await ReverseProxy.begin(request, streamed, to: route)
    guard exchange.isUpgraded else { return ReverseProxy.response(exchange, to: request) }
    var response = HTTPResponse(status: .switchingProtocols, bytes: [])
    response.headers = handshake.headers(agreeingTo: subprotocol)
    response.body = .upgraded(exchange, codec: { PodStreamHandler.handlers(payload) })
    return response
  }
}
