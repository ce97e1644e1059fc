import HTTPRelay
import HTTPServing
import KubernetesCore
import NIOCore
import NIOHTTP1
import Synchronization

/// Passes a request on to another server and its answer back, both as they come.
struct ReverseProxy: Sendable {
  /// Where to, and what changes on the way.
  struct Route: Sendable {
    var backend: Backend
    /// Path and query there.
    var target: String
    /// How links of the answer are made to lead through this server; nil: they do already.
    var links: ProxiedLinks?
    /// Headers that the backend gets besides the client's.
    var headers: [(name: String, value: String)] = []
  }

  /// Why there is no answer.
  struct Failure: Error {
    /// Whether the client wanted to go over to another protocol.
    var isUpgrade: Bool
    var message: String

    /// As the proxies of pods, services and nodes tell it.
    var status: APIStatus {
      isUpgrade
        ? APIStatus(
          code: 500, reason: "InternalError", message: "error dialing backend: \(message)")
        : .unavailable("error trying to reach service: \(message)")
    }
  }

  /// What the client told this server alone.
  private static func isForThisServer(_ name: String) -> Bool {
    let name = name.lowercased()
    return name == "authorization" || name.hasPrefix("impersonate-")
  }

  static func forward(_ request: APIRequest, _ streamed: StreamedRequest, to route: Route)
    async throws(Failure) -> HTTPResponse
  {
    response(try await begin(request, streamed, to: route), to: request, route.links)
  }

  /// Passes the request on, and waits until the answer begins.
  static func begin(_ request: APIRequest, _ streamed: StreamedRequest, to route: Route)
    async throws(Failure) -> BackendExchange
  {
    let isUpgrade = !streamed.isHTTP2 && ForwardedHeaders.isUpgrade(request.headers)
    let exchange: BackendExchange
    do {
      exchange = try await BackendExchange.begin(
        HTTPRequestHead(
          version: .http1_1, method: request.method, uri: route.target,
          headers: headers(of: request, streamed, to: route)),
        body: .incoming(streamed.body), to: route.backend, on: streamed.body.eventLoop)
    } catch {
      throw Failure(
        isUpgrade: isUpgrade,
        message: "\(error)")
    }
    // A client that followed a redirect would repeat its exec or attach elsewhere with its own
    // credentials (CVE-2020-8559).
    if isUpgrade, !exchange.isUpgraded, exchange.head.status.code < 400 {
      exchange.cancel()
      throw Failure(
        isUpgrade: true,
        message: "invalid upgrade response: status code \(exchange.head.status.code)")
    }
    return exchange
  }

  private static func headers(
    of request: APIRequest, _ streamed: StreamedRequest, to route: Route
  ) -> HTTPHeaders {
    // HTTP/2 need not say that a body follows; of these methods' only DELETE's means something.
    var headers = ForwardedHeaders.request(
      request.headers, client: streamed.client,
      mayHaveBody: request.headers.contains(name: "transfer-encoding")
        || streamed.isHTTP2 && request.method == .DELETE)
    headers = headers.without(isForThisServer)
    if let links = route.links {
      let path = route.target.prefix { $0 != "?" }
      headers.replaceOrAdd(name: "X-Forwarded-Uri", value: links.prefix + path)
      // Links can't be found in what is compressed.
      if headers["accept"].contains(where: { $0.contains("text/html") }) {
        headers.remove(name: "accept-encoding")
      }
    }
    for (name, value) in route.headers { headers.add(name: name, value: value) }
    if !headers.contains(name: "host") {
      headers.add(name: "Host", value: route.backend.authority)
    }
    return headers
  }

  static func response(
    _ exchange: BackendExchange, to request: APIRequest, _ links: ProxiedLinks? = nil
  ) -> HTTPResponse {
    var response = HTTPResponse(status: exchange.head.status, bytes: [])
    response.headers = ForwardedHeaders.response(exchange.head)
    guard !exchange.isUpgraded else {
      response.body = .upgraded(exchange, codec: { [] })
      return response
    }
    var pageLinks: ProxiedLinks?
    if let links {
      // Which pages may use the backend is for this server to say.
      for name in ["credentials", "headers", "methods", "origin"] {
        response.headers.remove(name: "access-control-allow-" + name)
      }
      if let location = response.headers.first(name: "location") {
        response.headers.replaceOrAdd(name: "Location", value: links.rewritten(location))
      } else if isPlainPage(response.headers) {
        pageLinks = links
        response.headers.remove(name: "content-length")
      }
    }
    if request.method == .HEAD, !response.headers.contains(name: "content-length") {
      exchange.cancel()
      return response
    }
    response.body = .stream { [pageLinks] stream in
      exchange.forward(to: stream, rewriting: pageLinks)
    }
    return response
  }

  private static func isPlainPage(_ headers: HTTPHeaders) -> Bool {
    let type = headers.first(name: "content-type")?.prefix { $0 != ";" } ?? ""
    return type.lowercased().filter { $0 != " " } == "text/html"
      && !headers.contains(name: "content-encoding")
  }
}

extension HTTPHeaders {
  /// Those whose names are none of `unwanted`, found in one pass: clients may send thousands.
  func without(_ unwanted: (_ name: String) -> Bool) -> HTTPHeaders {
    HTTPHeaders(compactMap { unwanted($0.name) ? nil : ($0.name, $0.value) })
  }
}

extension BackendExchange {
  /// Passes the answer's body on as fast as the client takes it.
  ///
  /// - Parameter links: how the links of an HTML page are changed.
  func forward(to stream: ResponseStream, rewriting links: ProxiedLinks? = nil) {
    guard let page = links.map({ PassingPage($0) }) else {
      return forward(to: stream, changing: { $0 }, ending: { nil })
    }
    forward(
      to: stream, changing: { ByteBuffer(bytes: page.rewrite($0)) },
      ending: { ByteBuffer(bytes: page.finish()) })
  }
}

/// The state of a page whose links are rewritten.
private final class PassingPage: Sendable {
  private let rewriter: Mutex<PageRewriter>

  init(_ links: ProxiedLinks) { rewriter = Mutex(PageRewriter(links)) }

  func rewrite(_ bytes: ByteBuffer) -> [UInt8] {
    rewriter.withLock { $0.rewrite(bytes.readableBytesView) }
  }

  func finish() -> [UInt8] { rewriter.withLock { $0.finish() } }
}
