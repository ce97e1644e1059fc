import ConnectionSupport
import HTTPServing
import LogTools
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Synchronization

/// Receives the batches of an API server's audit webhook at `/TOKEN`.
///
/// The token is in the path because client-go sends no credentials without TLS.
public final class AuditWebhook: Sendable {
  public struct Options: Sendable {
    var host: String
    var port: Int
    var token: String
    /// PEM files.
    public var tls: (certificate: String, key: String)?

    public init(host: String, port: Int, token: String) {
      self.host = host
      self.port = port
      self.token = token
    }
  }

  private static let maximumBodyBytes: Int = 32 << 20
  private static let reportInterval: Duration = .seconds(600)

  private let options: Options
  fileprivate let inbox: AuditInbox
  private let report: @Sendable (String) -> Void
  /// The last report of each status code.
  private let reported: Mutex<[UInt: ContinuousClock.Instant]> = Mutex([:])

  init(_ options: Options, inbox: AuditInbox, report: @escaping @Sendable (String) -> Void) {
    self.report = report
    self.options = options
    self.inbox = inbox
  }

  /// Listens until the task is cancelled.
  func serve() async throws {
    var limits = HTTPLimits()
    (limits.maximumConnections, limits.maximumLongBodies) = (64, 2)
    limits.maximumBodyBytes = Self.maximumBodyBytes
    let tls = try tls()
    let listener: HTTPListener
    do {
      listener = try await HTTPListener.start(
        name: "the audit webhook", addresses: [(options.host, options.port)], tls: tls,
        group: MultiThreadedEventLoopGroup.singleton, limits: limits, application: self)
    } catch {
      throw RecorderError("cannot listen on port \(options.port): \(error); check --audit-listen")
    }
    report("Receiving audit events on port \(options.port).")
    while !Task.isCancelled { try? await Task.sleep(for: .seconds(3_600)) }
    await listener.stop()
    throw CancellationError()
  }

  private func tls() throws -> (@Sendable () -> ListenerTLS)? {
    guard let (certificate, key) = options.tls else { return nil }
    do {
      let context = try Reloading(paths: [certificate, key]) {
        var configuration = TLSConfiguration.makeServerConfiguration(
          certificateChain: try NIOSSLCertificate.fromPEMFile(certificate).map { .certificate($0) },
          privateKey: .privateKey(try NIOSSLPrivateKey(file: key, format: .pem)))
        configuration.minimumTLSVersion = .tlsv12
        return try NIOSSLContext(configuration: configuration)
      }
      return { ListenerTLS(context: context.current) { _, _, peer in peer.succeed(.none) } }
    } catch {
      throw RecorderError("cannot use \(certificate) and \(key): \(error); both must be PEM files")
    }
  }

  /// Counts and reports a rejection, without the request's path, which may hold a token.
  fileprivate func reject(_ status: HTTPResponseStatus, _ text: String) -> HTTPResponse {
    inbox.countRejection(code: status.code)
    let isDue = reported.withLock { times in
      if let last = times[status.code], last + Self.reportInterval > .now { return false }
      times[status.code] = .now
      return true
    }
    if isDue { report("Rejected audit events with \(status.code): \(text).") }
    return Self.response(status, text)
  }

  fileprivate static func response(_ status: HTTPResponseStatus, _ text: String) -> HTTPResponse {
    var response = HTTPResponse(status: status, contentType: "text/plain", bytes: Array(text.utf8))
    if status == .tooManyRequests { response.headers.add(name: "Retry-After", value: "2") }
    return response
  }
}

extension AuditWebhook: HTTPApplication {
  package var indexedHeaders: [String] { [] }

  package func accept(_ head: HTTPRequestHead) -> any PendingRequest {
    let token = head.uri.dropFirst().prefix { $0 != "?" && $0 != "/" }
    let isAllowed = AccessToken.matches(token, options.token) && head.method == .POST
    return Delivery(to: self, isAllowed: isAllowed)
  }

  package func response(to rejection: HTTPRejection) -> HTTPResponse {
    guard case .bodyTooLarge = rejection else {
      return Self.response(.badRequest, "invalid request")
    }
    return reject(.payloadTooLarge, "over 32 MiB; lower --audit-webhook-batch-max-size")
  }
}

private final class Delivery: PendingRequest {
  let policy: RequestPolicy = RequestPolicy()
  private let webhook: AuditWebhook
  private let isAllowed: Bool

  init(to webhook: AuditWebhook, isAllowed: Bool) {
    self.webhook = webhook
    self.isAllowed = isAllowed
  }

  private func rejection() -> HTTPResponse? {
    guard isAllowed else {
      return webhook.reject(.unauthorized, "POST to /TOKEN, with that of --audit-token-file")
    }
    return webhook.inbox.isFull ? webhook.reject(.tooManyRequests, "the recorder is busy") : nil
  }

  func timeout() -> RequestTimeout { .milliseconds(30_000) }

  func decideEarly(peer: PeerIdentity) -> EarlyDecision {
    rejection().map(EarlyDecision.answer) ?? .takeBody(of: "audit")
  }

  func respond(body: ByteBuffer, streamed: StreamedRequest?, peer: PeerIdentity) async
    -> HTTPResponse
  {
    if let rejection = rejection() { return rejection }
    guard body.withUnsafeReadableBytes(webhook.inbox.add) else {
      return webhook.reject(.badRequest, "expected an EventList of audit.k8s.io/v1 in JSON")
    }
    return AuditWebhook.response(.ok, "")
  }
}
