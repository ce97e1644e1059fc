import ClusterConfiguration
import ConnectionSupport
import HTTPRelay
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Outbound
import Synchronization

/// The one address of the API: relays each TCP connection to an API server that is alive.
///
/// TLS stays between client and API server. A server that refuses is passed over at once; when
/// all refuse, a connection waits up to a second and is then closed. When a server dies, its
/// connections are closed, so that clients reconnect and reach another; `checkServers` does the
/// same for servers that hang.
public final class EndpointProxy: Sendable {
  /// Above this, new connections are closed at once.
  public static let maximumConnections = 8192
  /// File descriptors kept for listeners, health checks and event loops.
  private static let reservedDescriptors = 64 + 4 * System.coreCount
  static let patienceMilliseconds: Int64 = 1_000
  static let retryMilliseconds: Int64 = 25
  /// Allows for a distant server and a lost SYN. The next server is tried long before.
  static let connectTimeoutMilliseconds: Int64 = 3_000
  /// For a server that has connections, and so more likely a full backlog than no power. The kernel
  /// repeats the SYN at little cost, whereas a client that is turned away returns at once.
  static let busyConnectTimeoutMilliseconds: Int64 = 10_000
  /// The wait for one server before the next is tried in parallel, as in RFC 8305. Only a server
  /// on another host can leave a connection attempt unanswered. Two of its round trips are added.
  static let fallbackMilliseconds: Int64 = 150

  private let group: any EventLoopGroup
  private let table: NIOLockedValueBox<BackendTable>
  /// The connections to each server.
  private let relayed: NIOLockedValueBox<[Int: [ObjectIdentifier: any Channel]]> = .init([:])
  /// How often something came from each server.
  private let readCounts: NIOLockedValueBox<[Int: ReadCounter.Count]> = .init([:])
  private let connectionCount = NIOLockedValueBox(0)
  /// A relayed connection needs two file descriptors.
  private let connectionLimit = max(
    16,
    min(
      EndpointProxy.maximumConnections,
      (OpenFileLimit.raise() - EndpointProxy.reservedDescriptors) / 2))
  private let saturation: SaturationLog
  private let start = NIODeadline.now()
  private let resting: RestingChecks
  private let checkTimeoutMilliseconds: Int64
  private let inspection: ServerInspection?
  private let currentPace: Mutex<PollingPace> = Mutex(PollingPace())

  /// - Parameter preferred: The server on this host; see `BackendTable`.
  /// - Parameter inspection: If given, only servers that pass it get connections.
  /// - Parameter affinity: See `BackendTable`.
  public convenience init(
    backends: [HostPort], preferred: HostPort? = nil, inspection: ServerInspection? = nil,
    affinity: UInt64? = nil,
    group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
    log: (@Sendable (String) -> Void)? = nil
  ) {
    self.init(
      backends: backends, preferred: preferred, inspection: inspection, affinity: affinity,
      group: group, checkTimeoutMilliseconds: HealthCheck.timeoutMilliseconds, log: log)
  }

  init(
    backends: [HostPort], preferred: HostPort? = nil, inspection: ServerInspection? = nil,
    affinity: UInt64? = nil, group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
    checkTimeoutMilliseconds: Int64, log: (@Sendable (String) -> Void)? = nil
  ) {
    saturation = SaturationLog(listener: "the endpoint", write: log)
    self.checkTimeoutMilliseconds = checkTimeoutMilliseconds
    precondition(!backends.isEmpty)
    self.group = group
    self.inspection = inspection
    var table = BackendTable(
      backends, preferred: preferred, requiresInspection: inspection != nil, affinity: affinity)
    table.usualTimeout = checkTimeoutMilliseconds
    self.table = NIOLockedValueBox(table)
    resting = RestingChecks { [table = self.table, start] index in
      let now = (NIODeadline.now() - start).nanoseconds / 1_000_000
      return table.withLockedValue { $0.duty(index, nowMilliseconds: now) } == .rest
    }
  }

  /// Replaces the servers for new connections. Restart `checkServers` afterwards.
  public func update(backends: [HostPort]) {
    precondition(!backends.isEmpty)
    table.withLockedValue { $0.update(backends) }
  }

  /// The pace of `checkServers`, from each server's next check on.
  public var pace: PollingPace {
    get { currentPace.withLock { $0 } }
    set {
      currentPace.withLock { $0 = newValue }
      table.withLockedValue { $0.usualTimeout = newValue.timeout(checkTimeoutMilliseconds) }
    }
  }

  private func reads(_ index: Int) -> ReadCounter.Count {
    readCounts.withLockedValue { counts in
      let count = counts[index] ?? ReadCounter.Count()
      counts[index] = count
      return count
    }
  }

  /// Accepts connections at `address` until the returned channel is closed.
  ///
  /// - Throws: `IOError` where the address can't be had.
  public func listen(on address: HostPort) async throws -> any Channel {
    try await ServerBootstrap(group: group)
      .reportingSaturation(to: saturation)
      // The clients of a failed server reconnect together.
      .serverChannelOption(.backlog, value: 4096)
      .serverChannelOption(.maxMessagesPerRead, value: 64)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      .childChannelOption(.autoRead, value: false)
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelOption(.writeBufferWaterMark, value: RelayHandler.waterMark)
      .childChannelInitializer { [self] client in
        client.eventLoop.makeCompletedFuture {
          let handler = RelayHandler(closesAfterEnd: false) { [self] in accept(client) }
          try client.pipeline.syncOperations.addHandler(handler)
        }
      }
      .bind(host: address.host, port: address.port).get()
  }

  /// Open connections, for each server in the order given.
  public var connections: [Int] {
    table.withLockedValue { table in (0..<table.count).map { table.connections($0) } }
  }

  /// What the last check of each server found; nil before the first.
  public var checks: [BackendTable.CheckResult?] {
    table.withLockedValue { table in (0..<table.count).map { table.lastCheck($0) } }
  }

  /// Asks each server over and over whether it is ready, until the task is cancelled: new
  /// connections go to those that are, and connections to one that hangs are closed.
  ///
  /// - Parameter watch: Replaces the checks of healthy servers.
  /// - Parameter changed: is told in words what has become of a server.
  /// - Throws: where TLS can't be set up.
  public func checkServers(
    watch: (any ServerWatch)? = nil, changed: @escaping @Sendable (String) -> Void = { _ in }
  ) async throws {
    let tls = try HealthCheck.makeTLS()
    let addresses = table.withLockedValue { table in
      table.members.map { ($0, table.address($0)) }
    }
    await withTaskGroup(of: Void.self) { tasks in
      for (index, address) in addresses {
        let loop = group.next()
        let check = HealthCheck(address: address, eventLoop: loop, tls: tls)
        tasks.addTask {
          await check.run(
            inspection: self.inspection,
            reader: watch.map { self.reader(of: $0, index, address) }, pace: { self.pace },
            silence: self.silenceTimer(index, address, on: loop, changed: changed),
            usualTimeout: { self.table.withLockedValue { $0.usualTimeout } },
            silentChecks: { self.table.withLockedValue { $0.silentChecks(index) } },
            ownServer: self.table.withLockedValue { $0.preferred },
            isOnStandby: { self.table.withLockedValue { $0.isOnStandby(index) } },
            inspected: { self.note(index, address, $0, changed: changed) },
            report: { self.note(index, address, $0, milliseconds: $1, from: $2, changed: changed) })
        }
      }
    }
  }

  /// Returns a timer that reports silence at the times at which repeated checks would.
  private func silenceTimer(
    _ index: Int, _ address: HostPort, on loop: any EventLoop,
    changed: @escaping @Sendable (String) -> Void
  ) -> SilenceTimer {
    SilenceTimer(eventLoop: loop) { [self] isNewConnection in
      table.withLockedValue { $0.timeout(index, isNewConnection: isNewConnection) }
    } expire: { [self] in
      note(index, address, .silent, milliseconds: .max, from: .poll, changed: changed)
      let pace = pace
      return table.withLockedValue { table in
        let pause = pace.pause(
          .random(in: HealthCheck.pauseMilliseconds), afterSilent: table.silentChecks(index),
          onServerHost: table.preferred != nil)
        return Int64(pause) + table.timeout(index)
      }
    }
  }

  private func reader(of watch: any ServerWatch, _ index: Int, _ address: HostPort)
    -> HeartbeatReader
  {
    HeartbeatReader(watch: watch, address: address, eventLoop: group.next()) { [self] in
      table.withLockedValue { $0.duty(index, nowMilliseconds: now) }
    } rest: { [self] in
      await resting.wait(index)
    } heard: { [self] heartbeat in
      defer { resting.review() }
      return table.withLockedValue { table in
        table.heard(index, heartbeat, nowMilliseconds: now)
        // An election is no reason to reconnect.
        return table.isInUse(index) && !table.isSlow(index) || !heartbeat.isReady
      }
    }
  }

  private func note(
    _ index: Int, _ address: HostPort, _ result: BackendTable.CheckResult, milliseconds: Int64,
    from source: BackendTable.Duty, changed: (String) -> Void
  ) {
    let reads = reads(index).value.load(ordering: .relaxed)
    let (last, hung) = table.withLockedValue { table in
      (
        table.lastCheck(index),
        table.checked(index, result, milliseconds: milliseconds, reads: reads, source: source)
      )
    }
    resting.review()
    if last != result {
      switch result {
      case .ready: changed("\(address) is ready")
      case .notReady: changed("\(address) is not ready; preferring other servers")
      case .refused: changed("\(address) refuses connections; preferring other servers")
      case .silent: changed("\(address) is not responding; preferring other servers")
      }
    }
    for index in hung { closeConnections(to: index) }
  }

  private func note(
    _ index: Int, _ address: HostPort, _ standing: ServerInspection.Standing,
    changed: (String) -> Void
  ) {
    let (last, closes) = table.withLockedValue { ($0.standing(index), $0.inspected(index, standing)) }
    resting.review()
    if closes { closeConnections(to: index) }
    guard standing != last ?? .member else { return }
    switch standing {
    case .member: changed("\(address) is in the rotation again")
    case .skewed: changed("\(address) and this host have different clocks; preferring other servers")
    case .foreign: changed("\(address) belongs to another cluster; not using it")
    case .outdated: changed("\(address) lacks a part of the cluster's history; not using it")
    }
  }

  /// Closes all relayed connections.
  public func closeConnections() {
    for index in relayed.withLockedValue({ Array($0.keys) }) { closeConnections(to: index) }
  }

  private func closeConnections(to index: Int) {
    for server in relayed.withLockedValue({ Array($0[index, default: [:]].values) }) {
      server.close(promise: nil)
    }
  }

  private var now: Int64 { (NIODeadline.now() - start).nanoseconds / 1_000_000 }

  private func accept(_ client: any Channel) {
    let isAdmitted = connectionCount.withLockedValue { count in
      guard count < connectionLimit else { return false }
      count += 1
      return true
    }
    guard isAdmitted else {
      saturation.rejected(
        maximum: connectionLimit, isFileLimit: connectionLimit < Self.maximumConnections)
      client.close(promise: nil)
      return
    }
    client.closeFuture.whenComplete { [connectionCount] _ in
      connectionCount.withLockedValue { $0 -= 1 }
    }
    let order = table.withLockedValue { $0.order(nowMilliseconds: now) }
    connect(
      client, candidates: order[...], deadline: now + Self.patienceMilliseconds, isPaired: Flag(),
      pending: NIOLockedValueBox(0))
  }

  /// Tries one server after the other, and all again after a moment.
  ///
  /// - Parameter isPaired: Set by the first attempt that succeeds; later ones are closed.
  /// - Parameter pending: The attempts in flight, for which the client waits beyond `deadline`.
  private func connect(
    _ client: any Channel, candidates: ArraySlice<Int>, deadline: Int64, isPaired: Flag,
    pending: NIOLockedValueBox<Int>
  ) {
    guard !isPaired.isSet else { return }
    guard let index = candidates.first else {
      guard now < deadline || pending.withLockedValue({ $0 > 0 }) else {
        client.close(promise: nil)
        return
      }
      client.eventLoop.scheduleTask(in: .milliseconds(Self.retryMilliseconds)) { [self] in
        guard client.isActive else { return }
        let order = now < deadline ? table.withLockedValue { $0.order(nowMilliseconds: now) } : []
        connect(
          client, candidates: order[...], deadline: deadline, isPaired: isPaired, pending: pending)
      }
      return
    }
    let (address, isInUse, roundTrip) = table.withLockedValue {
      ($0.address(index), $0.connections(index) > 0, $0.roundTrip(index))
    }
    let timeout = isInUse ? Self.busyConnectTimeoutMilliseconds : Self.connectTimeoutMilliseconds
    let hasAdvanced = Flag()
    let advance: @Sendable () -> Void = { [self] in
      guard hasAdvanced.set() else { return }
      connect(
        client, candidates: candidates.dropFirst(), deadline: deadline, isPaired: isPaired,
        pending: pending)
    }
    let delay = min(Self.fallbackMilliseconds + 2 * roundTrip, Self.connectTimeoutMilliseconds)
    let fallback = client.eventLoop.scheduleTask(in: .milliseconds(delay)) {
      if candidates.count > 1, !address.host.hasPrefix("127.") { advance() }
    }
    var connector = Connector(host: address.host, port: address.port)
    connector.connectTimeout = .milliseconds(timeout)
    connector.socketOptions = {
      $0.channelOption(.allowRemoteHalfClosure, value: true)
        .channelOption(.autoRead, value: false)
        .channelOption(.writeBufferWaterMark, value: RelayHandler.waterMark)
    }
    pending.withLockedValue { $0 += 1 }
    connector.connect(on: client.eventLoop) { server, _ in server }
      .whenComplete { [self] result in
        fallback.cancel()
        pending.withLockedValue { $0 -= 1 }
        switch result {
        case .success(let server):
          guard isPaired.set() else { return server.close(promise: nil) }
          table.withLockedValue { $0.connected(index) }
          resting.review()
          let key = ObjectIdentifier(server)
          relayed.withLockedValue { $0[index, default: [:]][key] = server }
          server.closeFuture.whenComplete { [table, relayed] _ in
            relayed.withLockedValue { $0[index]?[key] = nil }
            table.withLockedValue { $0.closed(index) }
          }
          relay(client, server, reads(index))
        case .failure:
          table.withLockedValue { $0.failed(index, nowMilliseconds: now) }
          advance()
        }
      }
  }

  private func relay(_ client: any Channel, _ server: any Channel, _ reads: ReadCounter.Count) {
    // Both are on one event loop, so neither can change in between.
    client.eventLoop.preconditionInEventLoop()
    guard client.isActive else {
      server.close(promise: nil)
      return
    }
    do {
      let handler = RelayHandler(closesAfterEnd: true)
      try server.pipeline.syncOperations.addHandlers(ReadCounter(reads), handler)
      try client.pipeline.syncOperations.handler(type: RelayHandler.self).pair(with: handler)
    } catch {
      client.close(promise: nil)
      server.close(promise: nil)
    }
  }
}

/// A flag that is set at most once.
private final class Flag: Sendable {
  private let value: Synchronization.Atomic<Bool> = .init(false)

  var isSet: Bool { value.load(ordering: .relaxed) }

  /// Returns whether this call set it.
  func set() -> Bool { !value.exchange(true, ordering: .relaxed) }
}

/// Counts how often something comes from a server, whatever it is: one that says something is slow, but
/// does not hang.
private final class ReadCounter: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  final class Count: Sendable {
    let value = Atomic(0)
  }

  private let count: Count

  init(_ count: Count) { self.count = count }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    count.value.wrappingAdd(1, ordering: .relaxed)
    context.fireChannelRead(data)
  }
}
