import ClusterConfiguration
import Glibc
import HTTPRelay
import KubernetesCore
import NIOCore
import NIOHTTP1
import Outbound
import Synchronization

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
  private let tls: TLSClientContext
  private let timeoutMilliseconds: Int64
  /// The latest exchange, whose connection is kept.
  private let kept: Mutex<BackendExchange?> = Mutex(nil)

  /// The server's certificate is not verified: nothing secret is sent, and the clients whose
  /// connections are relayed verify it themselves.
  static func makeTLS() throws -> TLSClientContext { try TLSClientContext(trust: .insecure) }

  init(
    address: HostPort, eventLoop: any EventLoop, tls: TLSClientContext,
    timeoutMilliseconds: Int64 = HealthCheck.timeoutMilliseconds
  ) {
    self.timeoutMilliseconds = timeoutMilliseconds
    self.address = address
    self.eventLoop = eventLoop
    self.tls = tls
  }

  /// Checks until the task is cancelled, and reports what it found and how many milliseconds that took.
  ///
  /// - Parameter inspected: Receives each result of `inspection`, which precedes the checks on
  ///   every connection.
  /// - Parameter reader: Replaces the checks while the server is healthy.
  /// - Parameter ownServer: The server on this host, if it has one.
  /// - Parameter isOnStandby: See `BackendTable.isOnStandby`.
  func run(
    inspection: ServerInspection? = nil, reader: HeartbeatReader? = nil,
    pace currentPace: @Sendable () -> PollingPace,
    ownServer: HostPort?, isOnStandby: @Sendable () -> Bool,
    inspected: @Sendable (ServerInspection.Standing) -> Void = { _ in },
    report: @Sendable (BackendTable.CheckResult, Int64) -> Void
  ) async {
    var lastInspection: NIODeadline?
    var silentChecks = 0
    // The own server has this host's clock, and changes its cluster only by a restart.
    var isOwnMember = false
    var lastReady = NIODeadline.distantPast
    var backoff = WatchBackoff()
    while !Task.isCancelled {
      if let reader,
        let silent = await skipCheck(reader, &backoff, pace: currentPace, report: report)
      {
        (silentChecks, lastReady) = (silent, .now())
        continue
      }
      let pace = currentPace()
      let usualTimeout = pace.timeout(self.timeoutMilliseconds)
      let timeoutMilliseconds = Self.timeout(usualTimeout, afterSilent: silentChecks)
      var begin = NIODeadline.now()
      var failure: BackendTable.CheckResult?
      if let inspection, needsInspection(after: isOwnMember ? begin : lastInspection, pace) {
        isOwnMember = false
        let response = await get(
          inspection.path,
          timeoutMilliseconds: Self.inspectionTimeout(
            timeoutMilliseconds, at: begin, lastInspection: lastInspection, lastReady: lastReady))
        switch response.result {
        case .ready:
          let standing = inspection.evaluate(address, response.body)
          inspected(standing)
          isOwnMember = address == ownServer && standing == .member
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
      backoff.checked(result)
      report(result, (NIODeadline.now() - begin).nanoseconds / 1_000_000)
      if let tick = pace.tick(after: result, onServerHost: ownServer != nil) {
        for _ in 0..<PollingPace.standbyTicks {
          await Tick.next(tick)
          guard isOnStandby(), kept.withLock({ $0?.isConnected }) == true else { break }
        }
        lastReady = .now()
        continue
      }
      let pause = pace.pause(
        .random(in: Self.pauseMilliseconds), afterSilent: silentChecks,
        onServerHost: ownServer != nil)
      try? await Task.sleep(for: .milliseconds(pause))
    }
    disconnect()
  }

  private func disconnect() { kept.withLock { $0.take() }?.cancel() }

  /// Relies on heartbeats until the server's duty may have changed.
  ///
  /// - Returns: The number of silent checks in a row by then, or nil if a check is due now.
  private func skipCheck(
    _ reader: HeartbeatReader, _ backoff: inout WatchBackoff, pace: () -> PollingPace,
    report: (BackendTable.CheckResult, Int64) -> Void
  ) async -> Int? {
    switch reader.duty() {
    case .poll: return nil
    case .rest:
      disconnect()
      // Only a check of its own shows a server to be prompt, and so lets another count as hung.
      report(.ready, .max)
      await pace().rest()
      return 0
    case .watch:
      guard backoff.allowsWatch, let request = reader.watch.request else { return nil }
      let monitor = await reader.run(request) {
        pace().timeout(timeoutMilliseconds)
      } report: {
        disconnect()
        report($0, $1)
      }
      backoff.ended(hadHeartbeat: monitor?.hasHeartbeat == true)
      guard let monitor else { return 0 }
      // All watches of a server end together, so the hosts of a large cluster spread their checks.
      let spread = monitor.isLost ? 0 : Self.pauseMilliseconds.lowerBound * (pace().factor - 1)
      try? await Task.sleep(for: .milliseconds(Int.random(in: 0...spread)))
      return monitor.silentChecks
    }
  }

  private func needsInspection(after last: NIODeadline?, _ pace: PollingPace) -> Bool {
    let interval = ServerInspection.intervalMilliseconds * Int64(pace.factor)
    guard let last, NIODeadline.now() < last + .milliseconds(interval) else { return true }
    return kept.withLock { $0?.isConnected } != true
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

  /// Returns the timeout of an inspection, which is long if the standing is unknown or stale.
  ///
  /// - Parameter lastReady: The end of the last wait for a ready server. Inspections that were left
  ///   out until then do not make its standing stale.
  static func inspectionTimeout(
    _ usual: Int64, at now: NIODeadline, lastInspection: NIODeadline?, lastReady: NIODeadline
  ) -> Int64 {
    let stale = ServerInspection.staleMilliseconds
    let isFresh = lastInspection.map { now < max($0, lastReady) + .milliseconds(stale) } ?? false
    return isFresh ? usual : max(usual, stale)
  }

  /// The result `ready` stands for status 200.
  private func get(_ path: String, timeoutMilliseconds: Int64) async
    -> (result: BackendTable.CheckResult, body: [UInt8])
  {
    let headers: HTTPHeaders = ["Host": "\(address)", "User-Agent": "taffrail-endpoint"]
    let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: path, headers: headers)
    let timeout = TimeAmount.milliseconds(timeoutMilliseconds)
    do {
      let exchange =
        if let previous = kept.withLock({ $0.take() }), previous.isConnected {
          try await previous.next(head, timeout: timeout)
        } else {
          try await BackendExchange.begin(
            head, to: Backend(host: address.host, port: address.port, tls: TLSClient(context: tls)),
            on: eventLoop, connectTimeout: timeout, timeout: timeout, keepsConnection: true)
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
