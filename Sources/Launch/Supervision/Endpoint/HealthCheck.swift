import ClusterConfiguration
import Glibc
import HTTPRelay
import NIOCore
import NIOHTTP1
import Outbound
import Synchronization

/// Asks one API server over and over whether it is ready: `GET /readyz` over TLS, on a connection
/// that is kept while it works. At most one question is under way.
final class HealthCheck: Sendable {
  /// The time after which a healthy server counts as silent; see `ServerLatency`.
  static let timeoutMilliseconds: Int64 = 500
  /// From one check's end to the next one's beginning, with jitter, so that a server that falls
  /// silent is known within a second.
  static let pauseMilliseconds: ClosedRange<Int> = 300...500
  /// For TCP, and again for TLS. Repeated SYNs are too far apart after this time.
  static let connectTimeout: TimeAmount = .seconds(8)
  /// A readiness answer is a few lines.
  static let maximumAnswerBytes = 64 << 10

  private let address: HostPort
  private let eventLoop: any EventLoop
  private let tls: TLSClientContext
  /// The longest wait for a response.
  private let timeoutMilliseconds: Int64
  /// The latest exchange, whose connection is kept.
  private let kept: Mutex<BackendExchange?> = Mutex(nil)

  /// The server's certificate is not verified: nothing secret is sent, and the clients whose
  /// connections are relayed verify it themselves.
  static func makeTLS() throws -> TLSClientContext { try TLSClientContext(trust: .insecure) }

  init(
    address: HostPort, eventLoop: any EventLoop, tls: TLSClientContext,
    timeoutMilliseconds: Int64 = ServerLatency.maximum
  ) {
    self.timeoutMilliseconds = timeoutMilliseconds
    self.address = address
    self.eventLoop = eventLoop
    self.tls = tls
  }

  /// Checks until the task is cancelled, and reports what it found and how many milliseconds that took.
  ///
  /// - Parameter silence: Reports overdue responses.
  /// - Parameter usualTimeout: Returns `BackendTable.usualTimeout`.
  /// - Parameter silentChecks: Returns the number of silent checks in a row.
  /// - Parameter inspected: Receives each result of `inspection`, which precedes the checks on
  ///   every connection.
  /// - Parameter reader: Replaces the checks while the server is healthy.
  /// - Parameter ownServer: The server on this host, if it has one.
  /// - Parameter isOnStandby: See `BackendTable.isOnStandby`.
  func run(
    inspection: ServerInspection? = nil, reader: HeartbeatReader? = nil,
    pace currentPace: @Sendable () -> PollingPace, silence: SilenceTimer,
    usualTimeout: @Sendable () -> Int64, silentChecks: @Sendable () -> Int,
    ownServer: HostPort?, isOnStandby: @Sendable () -> Bool,
    inspected: @Sendable (ServerInspection.Standing) -> Void = { _ in },
    report: @Sendable (BackendTable.CheckResult, Int64, BackendTable.Duty) -> Void
  ) async {
    var schedule = CheckSchedule(isOwnServer: address == ownServer, isOnServerHost: ownServer != nil)
    while !Task.isCancelled {
      let (pace, request) = (currentPace(), reader?.watch.request)
      let step = schedule.next(
        duty: reader?.duty() ?? .poll, canWatch: request != nil, isConnected: isConnected,
        pace: pace, now: now)
      switch step {
      case .rest:
        disconnect()
        // Only a check of its own shows a server to be prompt, and so lets another count as hung.
        report(.ready, .max, .rest)
        let start = now
        await reader?.rest()
        await currentPace().rest.remainder(after: now - start).wait()
      case .watch:
        guard let reader, let request else { preconditionFailure("a watch needs a request") }
        let monitor = await reader.run(request, silence: silence) {
          disconnect()
          report($0, $1, .watch)
        }
        await schedule.watchEnded(monitor, pace: currentPace(), jitter: .random(in: 0..<1)).wait()
      case .poll(let inspects):
        let (result, elapsed) = await poll(after: inspects ? inspection : nil, silence: silence) {
          inspected($0)
          schedule.inspected($0, now: now)
        }
        // Cancellation closes the connection, which says nothing about the server.
        if Task.isCancelled { break }
        report(schedule.polled(result, isLate: elapsed > usualTimeout()), elapsed, .poll)
        let pause = schedule.pause(
          silentChecks: silentChecks(), pace: pace, jitter: .random(in: 0..<1))
        for _ in 0..<(pause.tick == nil ? 1 : PollingPace.standbyTicks) {
          await pause.wait()
          guard isOnStandby(), isConnected else { break }
        }
      }
    }
    disconnect()
  }

  private var now: Int64 { Int64(NIODeadline.now().uptimeNanoseconds / 1_000_000) }

  private var isConnected: Bool { kept.withLock { $0?.isConnected } == true }

  private func disconnect() { kept.withLock { $0.take() }?.cancel() }

  /// Returns the server's readiness and its milliseconds, without those of a successful inspection.
  private func poll(
    after inspection: ServerInspection?, silence: SilenceTimer,
    inspected: (ServerInspection.Standing) -> Void
  ) async -> (BackendTable.CheckResult, Int64) {
    var begin = now
    if let inspection {
      let response = await silence.run(isNewConnection: !isConnected) { await get(inspection.path) }
      switch response.result {
      case .ready:
        inspected(inspection.evaluate(address, response.body))
        begin = now
      case .notReady: break
      case .refused, .silent: return (response.result, now - begin)
      }
    }
    let result = await silence.run(isNewConnection: !isConnected) { await check() }
    return (result, now - begin)
  }

  /// One question; always answered within the timeout.
  func check() async -> BackendTable.CheckResult { await get("/readyz").result }

  /// The result `ready` stands for status 200.
  private func get(_ path: String) async -> (result: BackendTable.CheckResult, body: [UInt8]) {
    let headers: HTTPHeaders = ["Host": "\(address)", "User-Agent": "taffrail-endpoint"]
    let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: path, headers: headers)
    let timeout = TimeAmount.milliseconds(timeoutMilliseconds)
    do {
      let exchange =
        if let previous = kept.withLock({ $0.take() }), previous.isConnected {
          try await withTaskCancellationHandler {
            try await previous.next(head, timeout: timeout)
          } onCancel: {
            previous.cancel()
          }
        } else {
          try await BackendExchange.begin(
            head, to: Backend(host: address.host, port: address.port, tls: TLSClient(context: tls)),
            on: eventLoop, connectTimeout: Self.connectTimeout, timeout: timeout,
            keepsConnection: true)
        }
      let body = try await exchange.collect(limit: Self.maximumAnswerBytes)
      kept.withLock { $0 = exchange }
      return (exchange.head.status == .ok ? .ready : .notReady, Array(body.readableBytesView))
    } catch {
      return (Self.result(of: error), [])
    }
  }

  private static func result(of error: any Error) -> BackendTable.CheckResult {
    switch (error as? BackendError, (error as? ConnectionError)?.cause) {
    case (.timeout, _), (_, .handshakeTimeout), (_, .dial(_, ETIMEDOUT)): .silent
    case (.broken, _), (_, .dial), (_, .lookup), (_, .closed), (_, .socket): .refused
    // Somebody answers, but not as an API server does.
    default: .notReady
    }
  }
}
