import AdaptiveTimeout
import ClusterMessages

extension ClusterStatus {
  /// The longest wait for a server's status.
  static let maximumPatienceMilliseconds: Int = 20_000

  /// Returns the milliseconds after which a server that has not responded counts as down.
  ///
  /// Without a leader, any response may decide between an election and a lost quorum, so it is the
  /// maximum. A refused connection fails at once in any case.
  ///
  /// - Parameters:
  ///   - waiting: The IDs of the servers that have not responded yet.
  ///   - slowest: The milliseconds that the slowest response so far took.
  func patience(waiting: Set<Int>, slowest: Int) -> Int {
    guard let leader else { return Self.maximumPatienceMilliseconds }
    let roundTrip = waiting.compactMap { leader.answer?.peer(Int64($0))?.roundTripMilliseconds }
    var timeout = AdaptiveTimeout(minimum: 3_000, maximum: Self.maximumPatienceMilliseconds)
    // TCP, TLS, HTTP/2's settings and the request.
    timeout.observe(max(slowest, 4 * Self.bounded(roundTrip.max())))
    return timeout.value
  }

  /// The milliseconds that a write may take through the slowest server and link: three syncs and
  /// three round trips.
  var slowestWriteMilliseconds: Int {
    let responses = replicas.compactMap(\.answer)
    let peers = responses.flatMap { $0.peers ?? [] }
    return 3 * Self.bounded(responses.compactMap(\.syncMilliseconds).max())
      + 3 * Self.bounded(peers.compactMap(\.roundTripMilliseconds).max())
  }

  /// Keeps arithmetic on a reported time from overflowing.
  private static func bounded(_ milliseconds: Int64?) -> Int {
    Int(min(max(0, milliseconds ?? 0), Int64(Int32.max)))
  }
}
