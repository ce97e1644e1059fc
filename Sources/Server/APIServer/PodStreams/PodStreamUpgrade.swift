import HTTPRelay
import HTTPServing
import JSONDocument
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
  private static let maximumReasonBytes = 64 * 1024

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
  /// A client whose streams are this server's is agreed with whatever the node says, and learns from the
  /// stream for errors why it gets nowhere.
  func answer(_ request: APIRequest, _ streamed: StreamedRequest, to route: ReverseProxy.Route)
    async throws(ReverseProxy.Failure) -> HTTPResponse
  {
    var request = request
    request.headers = forwarded(request.headers)
    let exchange: BackendExchange
    do throws(ReverseProxy.Failure) {
      exchange = try await ReverseProxy.begin(request, streamed, to: route)
    } catch {
      guard case .channels(let channels) = payload else { throw error }
      let url = "https://\(route.backend.authority)\(route.target)"
      let reason = "error sending request: Post \(GoFormat.quoted(url)): \(error.message)"
      return refusal(channels.refusal(APIStatus.internalError(reason).object))
    }
    if exchange.isUpgraded {
      return agreement(.upgraded(exchange, codec: { PodStreamHandler.handlers(payload) }))
    }
    guard case .channels(let channels) = payload else {
      return ReverseProxy.response(exchange, to: request)
    }
    let body = try? await exchange.collect(limit: Self.maximumReasonBytes)
    exchange.cancel()
    return refusal(channels.refusal(Self.status(ofRefusal: body)))
  }

  /// What a client is told of a node's refusal: what the node says, in a status.
  static func status(ofRefusal body: ByteBuffer?) -> JSONValue {
    if let body, let status = try? JSONValue(parsing: Array(body.readableBytesView)),
      status["kind"] == "Status"
    {
      return status
    }
    let reason =
      body.map { String(buffer: $0).trimmedLine } ?? "unable to read error from server response"
    return APIStatus.internalError("unable to upgrade connection: \(reason)").object
  }

  private func agreement(_ body: HTTPResponse.Body) -> HTTPResponse {
    var response = HTTPResponse(status: .switchingProtocols, bytes: [])
    response.headers = handshake.headers(agreeingTo: subprotocol)
    response.body = body
    return response
  }

  private func refusal(_ messages: [ByteBuffer]) -> HTTPResponse {
    agreement(
      .stream { stream in
        for message in messages { stream.write(WebSocketFrames.binary(message)) }
        stream.write(WebSocketFrames.end)
        stream.finish()
      })
  }
}
