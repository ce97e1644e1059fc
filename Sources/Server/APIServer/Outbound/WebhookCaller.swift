import HTTPRelay
import JSONDocument
import KubernetesCore
import NIOCore
import NIOHTTP1
import Outbound

/// Asks webhooks over HTTPS, on connections that it reuses.
struct WebhookCaller: Sendable {
  /// Why there is no answer, as upstream words it.
  struct Failure: Error {
    var message: String
    /// Whether nothing listened, so that the webhook has seen nothing of the question.
    var isRefusal = false
  }

  /// The settings that a connection was made and verified with.
  struct Route: Hashable, Sendable {
    var host: String
    var port: Int
    var nodeName: String
    var isService: Bool
    var serverName: String
    var authorities: [UInt8]
  }

  /// More than any answer needs that carries a patch of the largest object.
  static let maximumAnswerBytes = 8 * 1024 * 1024

  let group: any EventLoopGroup
  var tunnels: PodTunnels?
  let contexts = TLSContexts()
  let connections: IdleConnections<Route> = IdleConnections()

  /// Sends `body` and returns what comes back if the call succeeds.
  ///
  /// - Parameter endpoint: finds another place to ask where nothing listens at `address`. The rules
  ///   that lead from a Service's address to its pods come a moment later than the pods.
  func post(
    _ body: [UInt8], to address: WebhookAddress, trusting authorities: [UInt8], timeoutSeconds: Int,
    otherwise endpoint: () -> ServiceEndpoints.Endpoint? = { nil }
  ) async throws(Failure) -> [UInt8] {
    let deadline = NIODeadline.now() + .seconds(Int64(timeoutSeconds))
    do throws(Failure) {
      return try await send(body, to: address, trusting: authorities, until: deadline)
    } catch {
      guard error.isRefusal, let endpoint = endpoint() else { throw error }
      var other = address
      other.use(endpoint)
      return try await send(body, to: other, trusting: authorities, until: deadline)
    }
  }

  private func send(
    _ body: [UInt8], to address: WebhookAddress, trusting authorities: [UInt8],
    until deadline: NIODeadline, redirects: Int = 0
  ) async throws(Failure) -> [UInt8] {
    var backend = Backend(host: address.host, port: address.port)
    do throws(APIStatus) {
      backend.tunnel = try tunnels?.tunnel(to: address.host, on: address.nodeName)
    } catch {
      throw Failure(message: error.message)
    }
    do {
      backend.tls = try contexts.tls(
        for: TLSContexts.Peer(authorities: authorities), serverName: address.serverName)
    } catch {
      throw Failure(message: "unable to load root certificates: \(error)")
    }
    let head = HTTPRequestHead(
      version: .http1_1, method: .POST, uri: address.target,
      headers: [
        "Host": address.authority, "User-Agent": "kube-apiserver-admission",
        "Content-Type": "application/json", "Accept": "application/json, */*",
        "Content-Length": String(body.count),
      ])
    let status: HTTPResponseStatus
    let answer: [UInt8]
    let isText: Bool
    let location: String?
    let route = Route(
      host: address.host, port: address.port, nodeName: address.nodeName,
      isService: address.isService, serverName: address.serverName, authorities: authorities)
    do {
      if !address.isService {
        backend.proxy = try ProxyRules.environment.proxy(host: address.host, port: address.port)
      }
      let exchange = try await begin(
        head, body: .bytes(ByteBuffer(bytes: body)), to: backend, by: route, until: deadline)
      location = exchange.head.headers.first(name: "Location")
      status = exchange.head.status
      isText = exchange.head.headers.first(name: "Content-Type")?.hasPrefix("text/") ?? true
      answer = try await exchange.decodedBody(limit: Self.maximumAnswerBytes)
      connections.keep(exchange, for: route)
    } catch {
      // After the silent loss of a replica, each of its connections would cost a timeout.
      if error as? BackendError == .timeout { connections.closeAll(of: route) }
      throw Failure(
        message: "Post \(GoFormat.quoted(address.url)): \(error)",
        isRefusal: (error as? ConnectionError)?.isUnreachable == true)
    }
    // Web frameworks redirect to the path with a final slash, which `WebhookAddress` removes.
    if [307, 308].contains(status.code), redirects < 9,
      let next = location.flatMap(address.following)
    {
      return try await send(
        body, to: next, trusting: authorities, until: deadline, redirects: redirects + 1)
    }
    guard (200...206).contains(status.code) else {
      throw Failure(message: Self.refusal(answer, status: Int(status.code), isText: isText))
    }
    return answer
  }

  private func begin(
    _ head: HTTPRequestHead, body: BackendExchange.Body, to backend: Backend, by route: Route,
    until deadline: NIODeadline
  ) async throws -> BackendExchange {
    if let previous = connections.take(route) {
      do {
        return try await withTaskCancellationHandler {
          try await previous.next(head, body: body, timeout: max(deadline - .now(), .zero))
        } onCancel: {
          previous.cancel()
        }
      } catch {
        previous.cancel()
        // A webhook may close an idle connection while the request is in flight.
        if error is BackendError || Task.isCancelled { throw error }
      }
    }
    return try await BackendExchange.begin(
      head, body: body, to: backend, on: group.next(), timeout: max(deadline - .now(), .zero),
      keepsConnection: true)
  }

  /// What upstream's client says of an answer that is none: what the Status in it says, or else something
  /// for its code.
  static func refusal(_ answer: [UInt8], status: Int, isText: Bool) -> String {
    if let value = try? JSONValue(parsing: answer), value["kind"] == "Status",
      value["status"] == "Failure", let message = value["message"]?.stringValue
    {
      return message
    }
    var text = isText ? String(decoding: answer.prefix(2_048), as: UTF8.self) : "unknown"
    while text.last?.isWhitespace == true { text.removeLast() }
    return switch status {
    case 400: "the server rejected our request for an unknown reason"
    case 401: "the server has asked for the client to provide credentials"
    case 403, 415: text
    case 404: "the server could not find the requested resource"
    case 405: "the server does not allow this method on the requested resource"
    case 409: "the server reported a conflict"
    case 422: "the server rejected our request due to an error in our request"
    case 429: "the server has received too many requests and has asked us to try again later"
    case 503: "the server is currently unable to handle the request"
    case 504:
      "the server was unable to return a response in the time allotted, but may still be processing the "
        + "request"
    case 500...:
      "an error on the server (\(GoFormat.quoted(text))) has prevented the request from succeeding"
    default:
      "the server responded with the status code \(status) but did not return more information"
    }
  }
}
