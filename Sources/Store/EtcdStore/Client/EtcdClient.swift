import GRPCCore
import Synchronization

/// Calls one etcd member at a time, and fails over to the next when it is unavailable.
final class EtcdClient: Sendable {
  private struct State {
    var channel: EtcdChannel?
    var index: Int = 0
    var isClosed: Bool = false
  }

  /// Time for one attempt. A request that a follower forwarded to a dead leader would otherwise
  /// wait for etcd's own timeout of 7 seconds.
  static let attemptTimeout: Duration = .seconds(2)
  /// Time after which no further attempt starts.
  static let retryTimeout: Duration = .seconds(5)
  static let retryDelay: Duration = .milliseconds(50)

  let configuration: EtcdConfiguration
  let failovers: Atomic<Int> = Atomic(0)
  let readTimeout: AttemptTimeout = AttemptTimeout()
  let writeTimeout: AttemptTimeout = AttemptTimeout()
  /// The version of the first member that was asked for it.
  let version: Mutex<String?> = Mutex(nil)
  /// The privileged calls whose latest attempt etcd denied.
  let denied: Mutex<Set<EtcdPrivilege>> = Mutex([])
  private let clusterID: Atomic<UInt64> = Atomic(0)
  private let state: Mutex<State> = Mutex(State())

  init(_ configuration: EtcdConfiguration) { self.configuration = configuration }

  /// The URL of the member in use.
  var endpoint: String { configuration.endpoints[state.withLock { $0.index }].url }

  func close() {
    state.withLock { state in
      state.isClosed = true
      return state.channel.take()
    }?.close()
  }

  /// Makes one attempt.
  func attempt<Response: Sendable>(_ body: (EtcdChannel) async throws -> Response)
    async throws -> Response
  {
    let channel = try channel()
    do {
      return try await body(channel)
    } catch {
      let error = EtcdError(error, endpoint: channel.route)
      if case .unavailable = error, !Task.isCancelled { failOver(from: channel) }
      throw error
    }
  }

  /// Makes attempts until a member responds. The call must be idempotent.
  ///
  /// - Parameter timeout: The time for one attempt; nil for `readTimeout`.
  func retrying<Response: EtcdResponse>(
    timeout: Duration? = nil,
    _ body: (EtcdChannel, CallOptions) async throws -> Response
  ) async throws -> Response {
    let deadline = ContinuousClock.now + Self.retryTimeout
    while true {
      do {
        return try await attempt { channel in
          let response: Response
          if let timeout {
            response = try await body(channel, EtcdChannel.options(timeout: timeout))
          } else {
            response = try await readTimeout.measuring {
              try await body(channel, EtcdChannel.options(timeout: $0))
            }
          }
          try check(response.header, from: channel)
          return response
        }
      } catch {
        guard case EtcdError.unavailable = error, ContinuousClock.now < deadline,
          !state.withLock({ $0.isClosed }), (try? await Task.sleep(for: Self.retryDelay)) != nil
        else { throw error }
      }
    }
  }

  /// Rejects a response from another etcd cluster than the first one.
  func check(_ header: Etcdserverpb_ResponseHeader, from channel: EtcdChannel) throws(EtcdError) {
    let first = clusterID.compareExchange(
      expected: 0, desired: header.clusterID, ordering: .relaxed
    ).original
    guard first != 0, first != header.clusterID else { return }
    throw EtcdError.unavailable(
      "\(channel.endpoint.url) belongs to another etcd cluster than the one this server started "
        + "on; correct --etcd-servers and restart the server")
  }

  /// Moves to the next member.
  ///
  /// - Parameter failed: The channel that failed, so that concurrent failures move only once.
  func failOver(from failed: EtcdChannel? = nil) {
    let previous = state.withLock { state -> EtcdChannel? in
      guard let channel = state.channel, failed == nil || failed === channel,
        // Limits the connection rate while no member has a leader.
        ContinuousClock.now - channel.opened >= Self.retryDelay
      else { return nil }
      state.index = (state.index + 1) % configuration.endpoints.count
      return state.channel.take()
    }
    guard let previous else { return }
    failovers.add(1, ordering: .relaxed)
    previous.close()
  }

  private func channel() throws(EtcdError) -> EtcdChannel {
    try state.withLock { (state) throws(EtcdError) in
      if let channel = state.channel { return channel }
      guard !state.isClosed else { throw EtcdError.unavailable("the etcd client is closed") }
      let channel = try EtcdChannel(to: configuration.endpoints[state.index], configuration)
      state.channel = channel
      return channel
    }
  }
}

/// A response of etcd; each has a header.
protocol EtcdResponse: Sendable {
  var header: Etcdserverpb_ResponseHeader { get }
}

extension Etcdserverpb_RangeResponse: EtcdResponse {}
extension Etcdserverpb_TxnResponse: EtcdResponse {}
extension Etcdserverpb_CompactionResponse: EtcdResponse {}
extension Etcdserverpb_StatusResponse: EtcdResponse {}
extension Etcdserverpb_LeaseGrantResponse: EtcdResponse {}
extension Etcdserverpb_LeaseKeepAliveResponse: EtcdResponse {}
