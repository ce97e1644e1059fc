import ClusterConfiguration

/// Which API server the next connection goes to: of those that are ready the one with the fewest,
/// then those that are ready but slower, then those that say they are not ready, then those that
/// don't answer; and those that refused a connection a moment ago after their equals.
///
/// All stay in the order: a check may be wrong, and a server that does not answer is better than
/// none.
public struct BackendTable: Sendable {
  /// How long a server that refused a connection comes after the others.
  public static let penaltyMilliseconds: Int64 = 250
  /// So many checks in a row without an answer and without a word on any connection, and connections
  /// to the server are given up, where another one is ready and prompt.
  public static let hungAfterChecks = 3
  /// So many without an answer, and it does not matter any more what else came.
  public static let lostAfterChecks = 20
  /// Where no server that is ready says so within this, the machine has too much to do, and one that
  /// says nothing may be as alive as they are. Twice the silent server's round trip is prompt too.
  public static let promptMilliseconds: Int64 = 250

  /// What a check found.
  public enum CheckResult: Sendable, Hashable {
    case ready
    /// It answered, but not that it is ready.
    case notReady
    /// It took the connection, or not even that, and nothing came back in time.
    case silent
    case refused
  }

  /// The source from which a host with a `ServerWatch` learns a server's health.
  enum Duty: Sendable, Hashable {
    case poll
    case watch
    /// The heartbeats of another server.
    case rest
  }

  private struct Backend: Sendable {
    var address: HostPort
    var connections = 0
    var failedAtMilliseconds: Int64?
    /// Of the last check; nil before the first, when it counts as ready.
    var lastCheck: CheckResult?
    var checkMilliseconds: Int64 = 0
    var latency: ServerLatency = ServerLatency()
    var silentChecks = 0
    /// Those of them in which nothing came on any connection either.
    var muteChecks = 0
    /// As of the last check, how often something had come.
    var reads = 0
    /// No longer a member. It keeps its index, which open connections refer to.
    var isRetired: Bool = false
    /// Nil until inspected, and after a refused connection: another server may take the address.
    var standing: ServerInspection.Standing?
    /// The servers that its last heartbeat has reported as healthy, and the expiry of that report.
    var peers: (addresses: [HostPort], untilMilliseconds: Int64) = ([], 0)
  }

  private var backends: [Backend]
  /// Rotates among equals, so that short connections spread too.
  private var turn = 0

  /// The timeout of a check on a healthy server, in milliseconds.
  var usualTimeout: Int64 = 500
  let preferred: HostPort?
  private let requiresInspection: Bool
  private let affinity: UInt64?

  /// - Parameter preferred: The server on this host. It comes first while it is ready, so that the
  ///   loss of another host interrupts no connection.
  /// - Parameter requiresInspection: Leaves a server out of the order until it is known to be a
  ///   member of the cluster.
  /// - Parameter affinity: A seed that fixes the order of equally healthy servers, so that a host
  ///   uses only one. Random seeds spread the hosts evenly.
  public init(
    _ addresses: [HostPort], preferred: HostPort? = nil, requiresInspection: Bool = false,
    affinity: UInt64? = nil
  ) {
    self.affinity = affinity
    self.requiresInspection = requiresInspection
    backends = addresses.map { Backend(address: $0) }
    self.preferred = preferred
  }

  /// The indices of the current servers.
  public var members: [Int] { backends.indices.filter { !backends[$0].isRetired } }

  /// Replaces the set of servers. Existing indices stay valid.
  public mutating func update(_ addresses: [HostPort]) {
    for address in addresses where !backends.contains(where: { $0.address == address }) {
      backends.append(Backend(address: address))
    }
    for index in backends.indices {
      backends[index].isRetired = !addresses.contains(backends[index].address)
    }
  }

  public var count: Int { backends.count }
  public func address(_ index: Int) -> HostPort { backends[index].address }
  public func connections(_ index: Int) -> Int { backends[index].connections }
  public func lastCheck(_ index: Int) -> CheckResult? { backends[index].lastCheck }
  func silentChecks(_ index: Int) -> Int { backends[index].silentChecks }
  /// See `ServerLatency.roundTrip`.
  func roundTrip(_ index: Int) -> Int64 { backends[index].latency.roundTrip }

  /// Returns the milliseconds after which a server counts as silent. TCP and TLS each add a round
  /// trip to a new connection.
  func timeout(_ index: Int, isNewConnection: Bool = false) -> Int64 {
    backends[index].latency.timeout(usual: usualTimeout)
      + (isNewConnection ? 2 * roundTrip(index) : 0)
  }

  /// Whether a healthy server is much faster than this one.
  func isSlow(_ index: Int) -> Bool {
    members.contains {
      isHealthy($0)
        && backends[index].latency.isSlower(than: backends[$0].latency, usual: usualTimeout)
    }
  }

  /// The servers in the order in which to try them.
  public mutating func order(nowMilliseconds now: Int64) -> [Int] {
    turn = backends.isEmpty ? 0 : (turn + 1) % backends.count
    func isPenalized(_ index: Int) -> Bool {
      backends[index].failedAtMilliseconds.map { now - $0 < Self.penaltyMilliseconds } ?? false
    }
    let slow = members.filter(isSlow)
    func group(_ index: Int) -> Int {
      let isPreferred = backends[index].address == preferred && !slow.contains(index)
      return switch backends[index].lastCheck {
      case .ready where isPreferred: -1
      // A readiness check waits for an election, which is no reason to leave the local server.
      case .silent where isPreferred && backends[index].silentChecks == 1: -1
      case nil, .ready: slow.contains(index) ? 1 : 0
      case .notReady: 2
      // Trying it costs nothing: it refuses again, or is back.
      case .refused: 3
      case .silent: 4
      }
    }
    func rank(_ index: Int) -> (Int, Int, Int, Int) {
      (
        group(index) + (backends[index].standing == .skewed ? 10 : 0), isPenalized(index) ? 1 : 0,
        weight(index),
        (index + backends.count - turn) % backends.count
      )
    }
    // A slow connection attempt must not fall back to a skewed server while a member is ready.
    let admitted: [ServerInspection.Standing?] = hasReadyMember ? [.member] : [.member, .skewed]
    return members.filter { !requiresInspection || admitted.contains(backends[$0].standing) }
      .sorted { rank($0) < rank($1) }
  }

  /// Whether no connection depends on this server's next check, because the host's own server is
  /// ready and takes them all, or has no alternative.
  func isOnStandby(_ index: Int) -> Bool {
    guard let own = members.first(where: { backends[$0].address == preferred }),
      isHealthy(own), !isSlow(own)
    else { return false }
    return index == own ? members.count == 1 : backends[index].connections == 0
  }

  /// Orders equally healthy servers: by rendezvous hashing with an affinity, and otherwise by load.
  private func weight(_ index: Int) -> Int {
    guard let affinity else { return backends[index].connections }
    // SplitMix64.
    var hash = affinity &+ UInt64(index) &* 0x9E37_79B9_7F4A_7C15
    hash = (hash ^ hash >> 30) &* 0xBF58_476D_1CE4_E5B9
    hash = (hash ^ hash >> 27) &* 0x94D0_49BB_1331_11EB
    return Int(truncatingIfNeeded: hash ^ hash >> 31)
  }

  private func isHealthy(_ index: Int) -> Bool {
    backends[index].lastCheck == .ready
      && (!requiresInspection || backends[index].standing == .member)
  }

  /// Whether a server has connections or gets the next one. Only its own heartbeats then suffice,
  /// because the path from this host can fail while its peers still reach it.
  func isInUse(_ index: Int) -> Bool {
    backends[index].connections > 0
      || members.filter { (isHealthy($0) || isOnlyLate($0)) && !isSlow($0) }
        .min { weight($0) < weight($1) } == index
  }

  /// Whether a server of a large cluster has missed just one heartbeat. All its hosts notice that,
  /// and a watch of another server would cost each of them two handshakes and a sync.
  private func isOnlyLate(_ index: Int) -> Bool {
    usualTimeout > HealthCheck.timeoutMilliseconds && backends[index].silentChecks == 1
      && !backends[index].peers.addresses.isEmpty
  }

  func duty(_ index: Int, nowMilliseconds now: Int64) -> Duty {
    // Only polls show when a slow server has recovered.
    guard isHealthy(index), !isSlow(index) else { return .poll }
    if isInUse(index) { return .watch }
    let isReported = backends.contains {
      now < $0.peers.untilMilliseconds && $0.peers.addresses.contains(backends[index].address)
    }
    return isReported ? .rest : .poll
  }

  mutating func heard(_ index: Int, _ heartbeat: ServerHeartbeat, nowMilliseconds now: Int64) {
    backends[index].peers = (heartbeat.peers, now + heartbeat.lifetimeMilliseconds)
  }

  private var hasReadyMember: Bool {
    backends.contains { $0.standing == .member && $0.lastCheck == .ready && !$0.isRetired }
  }

  public func standing(_ index: Int) -> ServerInspection.Standing? { backends[index].standing }

  /// Records an inspection, and returns whether the server's connections must be closed.
  public mutating func inspected(_ index: Int, _ standing: ServerInspection.Standing) -> Bool {
    backends[index].standing = standing
    return standing == .skewed ? hasReadyMember : standing != .member
  }

  public mutating func connected(_ index: Int) {
    backends[index].connections += 1
    backends[index].failedAtMilliseconds = nil
  }

  public mutating func closed(_ index: Int) {
    precondition(backends[index].connections > 0)
    backends[index].connections -= 1
  }

  public mutating func failed(_ index: Int, nowMilliseconds now: Int64) {
    backends[index].failedAtMilliseconds = now
  }

  /// Takes note of a check. Returns the servers that hang, whose connections are to be closed so
  /// that their clients reach another.
  ///
  /// - Parameters:
  ///   - milliseconds: how long it took.
  ///   - reads: how often something has come from the server on the connections that are relayed.
  mutating func checked(
    _ index: Int, _ result: CheckResult, milliseconds: Int64 = 0, reads: Int = 0,
    source: Duty = .poll
  ) -> [Int] {
    let isMute = result == .silent && reads == backends[index].reads
    backends[index].lastCheck = result
    backends[index].checkMilliseconds = milliseconds
    backends[index].reads = reads
    backends[index].silentChecks = result == .silent ? backends[index].silentChecks + 1 : 0
    backends[index].muteChecks = isMute ? backends[index].muteChecks + 1 : 0
    if result == .ready { backends[index].failedAtMilliseconds = nil }
    if result == .ready, source != .rest {
      backends[index].latency.observe(milliseconds, isPolled: source == .poll, usual: usualTimeout)
    }
    if result == .refused {
      (backends[index].standing, backends[index].latency) = (nil, ServerLatency())
    }
    // The host checks the alternatives before it gives a server up, but not for one late heartbeat.
    if backends[index].silentChecks >= Self.hungAfterChecks - 1 { backends[index].peers = ([], 0) }
    let ready = backends.filter {
      $0.lastCheck == .ready && !$0.isRetired && $0.standing ?? .member == .member
    }
    guard !ready.isEmpty else { return [] }
    func hasPromptAlternative(_ latency: ServerLatency) -> Bool {
      // An alternative must respond sooner than the silence has lasted.
      let silence = Int64(Self.hungAfterChecks) * latency.timeout(usual: usualTimeout)
      return ready.contains {
        $0.checkMilliseconds <= max(Self.promptMilliseconds, min(2 * latency.roundTrip, silence))
          && !$0.latency.isSlower(than: latency, usual: usualTimeout)
      }
    }
    return backends.indices.filter {
      // A retired server is no longer checked, so its connections would never be closed.
      backends[$0].isRetired && backends[$0].lastCheck == .silent
        || backends[$0].silentChecks >= Self.lostAfterChecks
        || backends[$0].muteChecks >= Self.hungAfterChecks
          && hasPromptAlternative(backends[$0].latency)
    }
  }
}
