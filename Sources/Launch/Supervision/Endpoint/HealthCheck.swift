import ClusterConfiguration
import ConnectionSupport
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// Asks one API server over and over whether it is ready: `GET /readyz` over TLS, on a connection
/// that is kept while it works. At most one question is under way.
final class HealthCheck: Sendable {
  /// For connection, handshake and answer together, unless told otherwise.
  static let timeoutMilliseconds: Int64 = 500
  /// From one check's end to the next one's beginning, with jitter, so that a server that falls
  /// silent is known within a second.
  static let pauseMilliseconds: ClosedRange<Int> = 300...500
  /// A readiness answer is a few lines.
  static let maximumAnswerBytes = 64 << 10

  private let address: HostPort
  private let eventLoop: any EventLoop
  private let tls: NIOSSLContext
  private let timeoutMilliseconds: Int64
  /// Touched on `eventLoop` only.
  private let channel: NIOLoopBoundBox<(any Channel)?>

  /// The server's certificate is not verified: nothing secret is sent, and the clients whose
  /// connections are relayed verify it themselves.
  static func makeTLS() throws -> NIOSSLContext {
    var tls = TLSConfiguration.makeClientConfiguration()
    tls.certificateVerification = .none
    tls.applicationProtocols = ["http/1.1"]
    return try NIOSSLContext(configuration: tls)
  }

  init(
    address: HostPort, eventLoop: any EventLoop, tls: NIOSSLContext,
    timeoutMilliseconds: Int64 = HealthCheck.timeoutMilliseconds
  ) {
    self.timeoutMilliseconds = timeoutMilliseconds
    self.address = address
    self.eventLoop = eventLoop
    self.tls = tls
    channel = NIOLoopBoundBox.makeBoxSendingValue(nil, eventLoop: eventLoop)
  }

  /// Checks until the task is cancelled, and reports what it found and how many milliseconds that took.
  ///
  /// - Parameter inspected: Receives each result of `inspection`, which precedes the checks on
  ///   every connection.
  func run(
    inspection: ServerInspection? = nil, pace currentPace: @Sendable () -> PollingPace,
    inspected: @Sendable (ServerInspection.Standing) -> Void = { _ in },
    report: @Sendable (BackendTable.CheckResult, Int64) -> Void
  ) async {
    var lastInspection: NIODeadline?
    var silentChecks = 0
    while !Task.isCancelled {
      let pace = currentPace()
      let usualTimeout = pace.timeout(self.timeoutMilliseconds)
      let timeoutMilliseconds = Self.timeout(usualTimeout, afterSilent: silentChecks)
      var begin = NIODeadline.now()
      var failure: BackendTable.CheckResult?
      if let inspection, await needsInspection(after: lastInspection, pace) {
        let stale = ServerInspection.staleMilliseconds
        let isFresh = lastInspection.map { begin < $0 + .milliseconds(stale) } ?? false
        let response = await get(
          inspection.path,
          timeoutMilliseconds: isFresh ? timeoutMilliseconds : max(timeoutMilliseconds, stale))
        switch response.result {
        case .ready:
          inspected(inspection.evaluate(address, response.body))
          begin = .now()
          lastInspection = begin
        case .notReady: break
        case .refused, .silent: failure = response.result
        }
      }
      var result = if let failure { failure } else { await check(within: timeoutMilliseconds) }
      // Only readiness counts when it comes late: a server without a quorum must still be given up.
      if result == .notReady, timeoutMilliseconds > usualTimeout { result = .silent }
      silentChecks = result == .silent ? silentChecks + 1 : 0
      if result == .refused { lastInspection = nil }
      report(result, (NIODeadline.now() - begin).nanoseconds / 1_000_000)
      let pause = pace.pause(.random(in: Self.pauseMilliseconds), afterSilent: silentChecks)
      try? await Task.sleep(for: .milliseconds(pause))
    }
    eventLoop.execute { self.drop() }
  }

  private func needsInspection(after last: NIODeadline?, _ pace: PollingPace) async -> Bool {
    let interval = ServerInspection.intervalMilliseconds * Int64(pace.factor)
    guard let last, NIODeadline.now() < last + .milliseconds(interval) else { return true }
    return (try? await eventLoop.submit { self.channel.value?.isActive }.get()) != true
  }

  /// One question; always answered within the timeout.
  func check(within milliseconds: Int64? = nil) async -> BackendTable.CheckResult {
    await get("/readyz", timeoutMilliseconds: milliseconds ?? timeoutMilliseconds).result
  }

  /// Returns the timeout of the next check. Every tenth in a row waits six times as long, and the
  /// last before a server is given up at least 15 s, so that a server that is only overloaded keeps
  /// its connections: moving them would overload the others.
  static func timeout(_ usual: Int64, afterSilent checks: Int) -> Int64 {
    if checks == BackendTable.lostAfterChecks - 1 { return max(6 * usual, 15_000) }
    return checks % 10 == 9 ? 6 * usual : usual
  }

  private func get(_ path: String, timeoutMilliseconds: Int64) async -> ProbeResponse {
    let promise = eventLoop.makePromise(of: ProbeResponse.self)
    eventLoop.execute { self.begin(ProbeAnswer(path: path, promise), within: timeoutMilliseconds) }
    return (try? await promise.futureResult.get()) ?? ProbeResponse(result: .silent, body: [])
  }

  private func drop() {
    channel.value?.close(promise: nil)
    channel.value = nil
  }

  private func begin(_ answer: ProbeAnswer, within milliseconds: Int64) {
    let bound = NIOLoopBound(answer, eventLoop: eventLoop)
    let deadline = eventLoop.scheduleTask(in: .milliseconds(milliseconds)) {
      if bound.value.give(.silent) { self.drop() }
    }
    answer.whenGiven { deadline.cancel() }
    if let open = channel.value, open.isActive {
      ask(open, answer)
      return
    }
    ClientBootstrap(group: eventLoop)
      .connectTimeout(.milliseconds(timeoutMilliseconds))
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelInitializer { [tls] channel in
        channel.eventLoop.makeCompletedFuture {
          let pipeline = channel.pipeline.syncOperations
          try pipeline.addHandler(NIOSSLClientHandler(context: tls, serverHostname: nil))
          try pipeline.addHTTPClientHandlers()
          try pipeline.addHandler(ProbeHandler())
        }
      }
      .connect(hostOrAddress: address.host, port: address.port)
      .whenComplete { [self] result in
        let answer = bound.value
        switch result {
        case .success(let open):
          // A check that has timed out leaves nothing behind.
          guard !answer.isGiven else { return open.close(promise: nil) }
          channel.value = open
          ask(open, answer)
        case .failure(let error):
          answer.give(error is ChannelError ? .silent : .refused)
        }
      }
  }

  private func ask(_ channel: any Channel, _ answer: ProbeAnswer) {
    do {
      let handler = try channel.pipeline.syncOperations.handler(type: ProbeHandler.self)
      handler.ask(host: "\(address)", answer)
    } catch {
      answer.give(.refused)
    }
  }
}

/// The outcome of one request; `ready` stands for status 200.
private struct ProbeResponse: Sendable {
  var result: BackendTable.CheckResult
  var body: [UInt8]
}

/// What becomes of one question: given once, whoever comes first. Used on one event loop.
private final class ProbeAnswer {
  let path: String
  var body: [UInt8] = []
  private let promise: EventLoopPromise<ProbeResponse>
  private(set) var isGiven = false
  private var action: (() -> Void)?

  init(path: String, _ promise: EventLoopPromise<ProbeResponse>) {
    self.path = path
    self.promise = promise
  }

  func whenGiven(_ action: @escaping () -> Void) { self.action = action }

  /// Whether this was the first.
  @discardableResult
  func give(_ result: BackendTable.CheckResult) -> Bool {
    guard !isGiven else { return false }
    isGiven = true
    action?()
    action = nil
    promise.succeed(ProbeResponse(result: result, body: body))
    return true
  }
}

/// Asks and reads the answers of one connection.
private final class ProbeHandler: ChannelInboundHandler {
  typealias InboundIn = HTTPClientResponsePart
  typealias OutboundOut = HTTPClientRequestPart

  private var context: ChannelHandlerContext?
  private var answer: ProbeAnswer?
  private var status: HTTPResponseStatus?
  private var receivedBytes = 0

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }
  func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

  func ask(host: String, _ answer: ProbeAnswer) {
    guard let context, self.answer == nil else {
      answer.give(.refused)
      return
    }
    self.answer = answer
    status = nil
    receivedBytes = 0
    let headers: HTTPHeaders = ["Host": host, "User-Agent": "taffrail-endpoint"]
    let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: answer.path, headers: headers)
    context.write(wrapOutboundOut(.head(head)), promise: nil)
    context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head(let head): status = head.status
    case .body(let part):
      receivedBytes += part.readableBytes
      if receivedBytes > HealthCheck.maximumAnswerBytes { end(context, .notReady) }
      answer?.body += part.readableBytesView
    case .end:
      answer?.give(status == .ok ? .ready : .notReady)
      answer = nil
    }
  }

  func channelInactive(context: ChannelHandlerContext) {
    answer?.give(.refused)
    answer = nil
    context.fireChannelInactive()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    // Somebody answers, but not as an API server does.
    end(context, error is IOError ? .refused : .notReady)
  }

  private func end(_ context: ChannelHandlerContext, _ result: BackendTable.CheckResult) {
    answer?.give(result)
    answer = nil
    context.close(promise: nil)
  }
}
