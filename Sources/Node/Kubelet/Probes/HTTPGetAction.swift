import Foundation
import HTTPRelay
import JSONDocument
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// One GET, as probes and lifecycle hooks ask for it. Certificates are not checked, as upstream.
struct HTTPGetAction: Sendable {
  struct Answer: Sendable {
    var status: UInt
    /// Where a redirect points to.
    var location: String?
    /// At most `maximumBodyBytes` of it.
    var body: String
  }

  var host: String
  var port: Int
  /// With its query.
  var path: String
  var isTLS: Bool
  var headers: [(String, String)]

  /// Upstream reads as much of an answer; the rest is left unread.
  static let maximumBodyBytes = 10 * 1024

  /// - Parameters:
  ///   - agent: what sends the request, e.g. `kube-probe`.
  ///   - podAddress: where the action names no host.
  /// - Throws: `PodError` for a port that the container does not have.
  init(
    _ action: JSONValue, container: PodSpecification.Container, podAddress: String, agent: String
  ) throws(PodError) {
    guard let port = ProbeRunner.port(action["port"], container) else {
      throw ProbeRunner.unknownPort(action["port"])
    }
    self.port = port
    let host = action["host"]?.stringValue ?? ""
    self.host = host.isEmpty ? podAddress : host
    let path = action["path"]?.stringValue ?? "/"
    self.path = Self.escaped(path.hasPrefix("/") ? path : "/\(path)")
    isTLS = action["scheme"]?.stringValue?.uppercased() == "HTTPS"
    let own = (action["httpHeaders"]?.arrayValue ?? []).map {
      ($0["name"]?.stringValue ?? "", $0["value"]?.stringValue ?? "")
    }
    // A header that is given, also an empty one, takes the place of the usual one.
    let usual = [("User-Agent", "\(agent)/1.36"), ("Accept", "*/*")].filter { name, _ in
      !own.contains { $0.0.lowercased() == name.lowercased() }
    }
    headers = usual + own.filter { !$1.isEmpty || !["accept", "user-agent", "host"].contains($0.lowercased()) }
  }

  var url: String { "\(isTLS ? "https" : "http")://\(authority)\(path)" }

  private var authority: String { "\(host.contains(":") ? "[\(host)]" : host):\(port)" }

  /// What a request can't hold as it is, such as a blank, is written as `%20`.
  private static func escaped(_ path: String) -> String {
    path.utf8.reduce(into: "") { result, byte in
      if (0x21...0x7E).contains(byte) {
        result.unicodeScalars.append(Unicode.Scalar(byte))
      } else {
        let digits = String(byte, radix: 16, uppercase: true)
        result += "%" + (digits.count < 2 ? "0" : "") + digits
      }
    }
  }

  /// The action that a redirect asks for; nil when it leads to another host, where a container's
  /// health is not to be found.
  func following(_ location: String) -> HTTPGetAction? {
    guard let base = URL(string: url), let target = URL(string: location, relativeTo: base),
      target.host == base.host, let scheme = target.scheme?.lowercased(),
      scheme == "http" || scheme == "https"
    else { return nil }
    var next = self
    next.isTLS = scheme == "https"
    next.port = target.port ?? (next.isTLS ? 443 : 80)
    let path = target.path(percentEncoded: true)
    next.path = (path.isEmpty ? "/" : path) + (target.query.map { "?\($0)" } ?? "")
    return next
  }

  /// - Parameter timeoutSeconds: for the connection and the answer together.
  func send(timeoutSeconds: Int) async throws -> Answer {
    let timeout = TimeAmount.seconds(Int64(timeoutSeconds))
    let promise = MultiThreadedEventLoopGroup.singleton.next().makePromise(of: Answer.self)
    do {
      let tls = try isTLS ? Self.context() : nil
      var head = HTTPRequestHead(version: .http1_1, method: .GET, uri: path)
      head.headers.add(name: "Host", value: authority)
      head.headers.add(name: "Connection", value: "close")
      for (name, value) in headers {
        if name.lowercased() == "host" {
          head.headers.replaceOrAdd(name: name, value: value)
        } else {
          head.headers.add(name: name, value: value)
        }
      }
      try OutgoingRequest.validate(head)
      let request = head
      let host = host
      let channel = try await ClientBootstrap(group: promise.futureResult.eventLoop)
        .connectTimeout(min(timeout, .seconds(30)))
        .channelInitializer { channel in
          channel.eventLoop.makeCompletedFuture {
            let pipeline = channel.pipeline.syncOperations
            if let tls {
              // An address is no server name, and refused as one.
              let handler =
                try (try? NIOSSLClientHandler(context: tls, serverHostname: host))
                ?? NIOSSLClientHandler(context: tls, serverHostname: nil)
              try pipeline.addHandler(handler)
            }
            try pipeline.addHTTPClientHandlers()
            try pipeline.addHandler(HTTPAnswerHandler(promise: promise))
          }
        }
        .connect(host: host, port: port).get()
      let alarm = channel.eventLoop.scheduleTask(in: timeout) {
        promise.fail(TimedOut())
        channel.close(promise: nil)
      }
      defer {
        alarm.cancel()
        channel.close(promise: nil)
      }
      channel.write(HTTPClientRequestPart.head(request), promise: nil)
      channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
      return try await withTaskCancellationHandler {
        try await promise.futureResult.get()
      } onCancel: {
        promise.fail(CancellationError())
      }
    } catch {
      promise.fail(error)
      throw error
    }
  }

  /// The connection was made, the answer did not come.
  struct TimedOut: Error {}

  /// Why there is no answer, as upstream's client says it.
  func failure(_ error: any Error) -> String {
    let step =
      switch error {
      case is NIOConnectionError, ChannelError.connectTimeout: "dial tcp \(authority): "
      default: ""
      }
    return "Get \"\(url)\": \(step)\(ProbeFailure.text(error))"
  }

  private static func context() throws -> NIOSSLContext {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.certificateVerification = .none
    return try NIOSSLContext(configuration: configuration)
  }
}

/// Collects an answer until its end, or until enough of it is there.
private final class HTTPAnswerHandler: ChannelInboundHandler {
  typealias InboundIn = HTTPClientResponsePart
  private let promise: EventLoopPromise<HTTPGetAction.Answer>
  private var head: HTTPResponseHead?
  private var body: [UInt8] = []

  init(promise: EventLoopPromise<HTTPGetAction.Answer>) { self.promise = promise }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head(let head): self.head = head
    case .body(let bytes):
      body += bytes.readableBytesView.prefix(HTTPGetAction.maximumBodyBytes - body.count)
      if body.count >= HTTPGetAction.maximumBodyBytes { finish() }
    case .end: finish()
    }
  }

  private func finish() {
    guard let head else { return promise.fail(ChannelError.eof) }
    promise.succeed(
      HTTPGetAction.Answer(
        status: head.status.code, location: head.headers.first(name: "Location"),
        body: String(decoding: body, as: UTF8.self)))
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    promise.fail(error)
    context.close(promise: nil)
  }

  func channelInactive(context: ChannelHandlerContext) { finish() }
}
