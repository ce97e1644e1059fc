import HTTPRelay
import HTTPServing
import JSONDocument
import KubernetesClient
import KubernetesCore
import LogTools
import NIOCore
import NIOHTTP1
import NIOPosix
import Outbound
import Synchronization

/// Forwards requests, rejects the writes that could not be undone, and notes the others.
final class ProxyApplication: HTTPApplication {
  private struct State {
    var wasContacted: Bool = false
    var isClosed: Bool = false
    var writesInFlight: Int = 0
    var rejection: String?
  }

  private final class Request: PendingRequest {
    let policy: RequestPolicy
    private let head: HTTPRequestHead
    private let write: ProxiedWrite?
    private let application: ProxyApplication

    init(_ head: HTTPRequestHead, application: ProxyApplication) {
      (self.head, self.application) = (head, application)
      write = ProxiedWrite(head.method, uri: head.uri)
      policy = RequestPolicy(streamsBody: write == nil, isLongRunning: write == nil)
    }

    func timeout() -> RequestTimeout { .milliseconds(2 * ProxyApplication.writeSeconds * 1_000) }

    func decideEarly(peer: PeerIdentity) -> EarlyDecision {
      application.admits(head) ? .takeBody(of: "command") : .answer(ProxyApplication.unauthorized)
    }

    func respond(body: ByteBuffer, streamed: StreamedRequest?, peer: PeerIdentity) async
      -> HTTPResponse
    {
      guard application.admits(head) else { return ProxyApplication.unauthorized }
      application.state.withLock { $0.wasContacted = true }
      if let streamed { return await application.relay(head, streamed.body) }
      guard var write else { return application.response(to: .malformed) }
      write.body = Array(body.readableBytesView)
      write.contentType = head.headers.first(name: "content-type") ?? write.contentType
      // A write that was sent must be noted, also if the command has gone.
      return await Task { [write] in await application.perform(write, head, body) }.value
    }
  }

  /// It exceeds the minute that an API server gives a request.
  private static let writeSeconds: Int64 = 75
  private static let maximumResponseBytes: Int = 256 << 20
  private static let unauthorized: HTTPResponse = failure(
    401, "Unauthorized", "use the credentials in the KUBECONFIG that `taffrail try` sets")

  let indexedHeaders: [String] = []
  let token: String = AccessToken.generate()
  private let client: HTTPSClient
  private let writes: TrialWrites
  private let limits: UndoLimits
  private let state: Mutex<State> = Mutex(State())

  init(client: HTTPSClient, writes: TrialWrites, limits: UndoLimits) {
    (self.client, self.writes, self.limits) = (client, writes, limits)
  }

  var wasContacted: Bool { state.withLock { $0.wasContacted } }
  /// The reason for the first write that was not passed on.
  var rejection: String? { state.withLock { $0.rejection } }

  func accept(_ head: HTTPRequestHead) -> any PendingRequest { Request(head, application: self) }

  func response(to rejection: HTTPRejection) -> HTTPResponse {
    switch rejection {
    case .bodyTooLarge(let limit):
      Self.failure(413, "RequestEntityTooLarge", "the request's body exceeds \(limit) bytes")
    case .timeout: Self.failure(504, "Timeout", "the cluster did not respond")
    default: Self.failure(400, "BadRequest", "the proxy of `taffrail try` cannot read the request")
    }
  }

  /// Rejects further writes, and waits for those in flight.
  func finishWrites() async {
    state.withLock { $0.isClosed = true }
    await Task {
      while state.withLock({ $0.writesInFlight > 0 }) {
        try? await Task.sleep(for: .milliseconds(10))
      }
    }.value
  }

  private func admits(_ head: HTTPRequestHead) -> Bool {
    AccessToken.matches(head.headers.first(name: "authorization")?[...] ?? "", "Bearer \(token)")
  }

  private func outgoing(_ head: HTTPRequestHead) -> HTTPRequestHead {
    var headers = ForwardedHeaders.request(
      head.headers, client: nil, mayHaveBody: head.headers.contains(name: "transfer-encoding"))
    headers.remove(name: "authorization")
    return HTTPRequestHead(version: .http1_1, method: head.method, uri: head.uri, headers: headers)
  }

  private func relay(_ head: HTTPRequestHead, _ body: IncomingBody) async -> HTTPResponse {
    do {
      let exchange = try await client.forward(
        outgoing(head), body: .incoming(body), on: body.eventLoop)
      var response = HTTPResponse(status: exchange.head.status, bytes: [])
      response.headers = ForwardedHeaders.response(exchange.head)
      response.body =
        exchange.isUpgraded
        ? .upgraded(exchange, codec: { [] })
        : .stream { exchange.forward(to: $0, changing: { $0 }, ending: { nil }) }
      return response
    } catch {
      return unavailable(error, isRepeatable: head.method == .GET || Self.wasNeverSent(error))
    }
  }

  private func perform(_ write: ProxiedWrite, _ head: HTTPRequestHead, _ body: ByteBuffer) async
    -> HTTPResponse
  {
    let isOpen = state.withLock { state in
      state.writesInFlight += 1
      return !state.isClosed
    }
    defer { state.withLock { $0.writesInFlight -= 1 } }
    guard isOpen else { return Self.failure(403, "Forbidden", "the command of `try` has ended") }
    let isReal = !write.isDryRun
    var previous: UInt64?
    do {
      if isReal, let reason = try await limits.obstacle(to: write) {
        state.withLock { $0.rejection = $0.rejection ?? reason }
        return Self.failure(403, "Forbidden", "taffrail try: \(reason)")
      }
      if isReal, writes.needsNotes { previous = try await version(before: write) }
    } catch {
      return unavailable(error, isRepeatable: true)
    }
    do {
      let (head, bytes) = try await send(marked(head, bodyBytes: body.readableBytes), body)
      if isReal, (200..<300).contains(head.status.code) {
        writes.note(write.notes(of: (try? JSONValue(parsing: bytes)) ?? [:], previous: previous))
      } else if isReal, head.status == .gatewayTimeout {
        writes.note([NotedWrite(subject: write.subject, effect: .unknown)])
      }
      var response = HTTPResponse(status: head.status, bytes: bytes)
      response.headers = ForwardedHeaders.response(head)
      response.headers.remove(name: "content-length")
      return response
    } catch {
      let isUnsent = Self.wasNeverSent(error)
      if isReal, !isUnsent { writes.note([NotedWrite(subject: write.subject, effect: .unknown)]) }
      return unavailable(error, isRepeatable: isUnsent)
    }
  }

  /// Adds the session, and asks for a response that can be read without a schema.
  private func marked(_ head: HTTPRequestHead, bodyBytes: Int) -> HTTPRequestHead {
    var head = outgoing(head)
    for name in ["transfer-encoding", "accept-encoding"] { head.headers.remove(name: name) }
    head.headers.replaceOrAdd(name: "Content-Length", value: String(bodyBytes))
    head.headers.replaceOrAdd(name: "Kubectl-Session", value: writes.session)
    head.headers.replaceOrAdd(name: "Kubectl-Command", value: "taffrail try")
    head.headers.replaceOrAdd(name: "Accept", value: "application/json")
    return head
  }

  private func send(_ head: HTTPRequestHead, _ body: ByteBuffer) async throws
    -> (HTTPResponseHead, [UInt8])
  {
    try await withThrowingTaskGroup(of: (HTTPResponseHead, [UInt8]).self) { [client] group in
      defer { group.cancelAll() }
      group.addTask {
        let exchange = try await client.forward(
          head, body: .bytes(body), on: MultiThreadedEventLoopGroup.singleton.any())
        let bytes = try await withTaskCancellationHandler {
          try await exchange.collect(limit: Self.maximumResponseBytes)
        } onCancel: {
          exchange.cancel()
        }
        return (exchange.head, Array(bytes.readableBytesView))
      }
      group.addTask {
        try await Task.sleep(for: .seconds(Self.writeSeconds))
        throw BackendError.timeout
      }
      guard let first = try await group.next() else { throw BackendError.broken }
      return first
    }
  }

  /// The response to a write that changes nothing has the version of another client's write.
  private func version(before write: ProxiedWrite) async throws -> UInt64? {
    let subject = write.subject
    guard !subject.name.isEmpty else { return nil }
    do {
      return UInt64(
        try await client.get(write.resource, namespace: subject.namespace, name: subject.name)
          .meta.resourceVersion)
    } catch let status as APIStatus where [403, 404, 405].contains(status.code) {
      return nil
    }
  }

  private static func wasNeverSent(_ error: any Error) -> Bool {
    switch (error as? ConnectionError)?.cause {
    case .lookup, .dial, .handshakeTimeout, .certificate, .notTLS: true
    default: error is KubeConfigurationError
    }
  }

  /// - Parameter isRepeatable: Makes client-go send the request again.
  private func unavailable(_ error: any Error, isRepeatable: Bool) -> HTTPResponse {
    var response = Self.failure(
      503, "ServiceUnavailable", "\(client.configuration.server): \(error)")
    if isRepeatable { response.headers.add(name: "Retry-After", value: "1") }
    return response
  }

  private static func failure(_ code: Int, _ reason: String, _ message: String) -> HTTPResponse {
    HTTPResponse(
      status: .init(statusCode: code),
      bytes: APIStatus(code: code, reason: reason, message: message).object.serialized())
  }
}
