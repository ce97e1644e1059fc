import Foundation
import HTTPRelay
import JSONDocument
import KubernetesCore
import NIOCore
import NIOHTTP1
import NIOPosix
import Outbound

/// One GET, as probes and lifecycle hooks ask for it. Certificates are not checked, as upstream.
struct HTTPGetAction: Sendable {
  struct Answer: Sendable {
    var status: UInt
    /// Where a redirect points to.
    var location: String?
    /// At most `maximumBodyBytes` of it.
    var body: String
    /// Why the body could not be read.
    var bodyError: String?
  }

  var host: String
  var port: Int
  /// With its query.
  var path: String
  var isTLS: Bool
  var headers: [(String, String)]
  /// False after a redirect to a URL without a port.
  private var namesPort = true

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
    // A fragment is not sent.
    self.path = String(self.path.prefix { $0 != "#" })
    isTLS = action["scheme"]?.stringValue?.uppercased() == "HTTPS"
    let own = (action["httpHeaders"]?.arrayValue ?? []).map {
      ($0["name"]?.stringValue ?? "", $0["value"]?.stringValue ?? "")
    }
    // A header that is given, also an empty one, takes the place of the usual one.
    let usual = [("User-Agent", "\(agent)/\(KubernetesRelease.short)"), ("Accept", "*/*")].filter {
      name, _ in
      !own.contains { $0.0.lowercased() == name.lowercased() }
    }
    headers =
      usual
      + own.filter { !$1.isEmpty || !["accept", "user-agent", "host"].contains($0.lowercased()) }
  }

  var url: String { "\(isTLS ? "https" : "http")://\(authority)\(path)" }

  private var authority: String { Connector.authority(host: host, port: namesPort ? port : nil) }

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
    next.namesPort = target.port != nil
    // The probe's own Host header follows only a relative redirect.
    if URL(string: location)?.scheme != nil {
      next.headers.removeAll { $0.0.lowercased() == "host" }
    }
    let path = target.path(percentEncoded: true)
    next.path = (path.isEmpty ? "/" : path) + (target.query.map { "?\($0)" } ?? "")
    return next
  }

  /// - Parameter deadline: for the connection and the answer together.
  func send(until deadline: NIODeadline) async throws -> Answer {
    var head = HTTPRequestHead(version: .http1_1, method: .GET, uri: path)
    head.headers.add(name: "Host", value: authority)
    head.headers.add(name: "Connection", value: "close")
    for (name, value) in headers {
      switch name.lowercased() {
      case "host": head.headers.replaceOrAdd(name: name, value: value)
      // The request has no body, whatever the probe says.
      case "content-length", "transfer-encoding", "trailer": break
      default: head.headers.add(name: name, value: value)
      }
    }
    let tls = try isTLS ? TLSClient(context: Self.insecure.get()) : nil
    let exchange = try await BackendExchange.begin(
      head, to: Backend(host: host, port: port, tls: tls),
      on: MultiThreadedEventLoopGroup.singleton.next(), connectTimeout: .seconds(30),
      timeout: max(deadline - .now(), .zero))
    let (body, error) = try await withTaskCancellationHandler {
      try await exchange.prefix(limit: Self.maximumBodyBytes).get()
    } onCancel: {
      exchange.cancel()
    }
    return Answer(
      status: exchange.head.status.code, location: exchange.head.headers.first(name: "Location"),
      body: String(buffer: body), bodyError: error == .tooLarge ? nil : error?.description)
  }

  func send(timeoutSeconds: Int) async throws -> Answer {
    try await send(until: .now() + .seconds(Int64(timeoutSeconds)))
  }

  /// Why there is no answer, as upstream's client says it.
  func failure(_ error: any Error) -> String {
    let reason =
      switch (error as? BackendError, (error as? ConnectionError)?.cause) {
      case (.timeout, _), (_, .handshakeTimeout):
        "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"
      case (_, .notTLS): "http: server gave HTTP response to HTTPS client"
      default:
        (error is MalformedResponse ? "net/http: HTTP/1.x transport connection broken: " : "")
          + "\(error)"
      }
    return "Get \"\(url)\": \(reason)"
  }

  private static let insecure = Result { try TLSClientContext(trust: .insecure) }
}
