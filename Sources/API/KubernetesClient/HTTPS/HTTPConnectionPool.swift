import ConnectionSupport
import NIOConcurrencyHelpers
import NIOCore

/// Keeps connections alive between requests, and bounds how many requests run at once.
///
/// With HTTP/2 all exchanges share one connection, and a further one opens only at the server's
/// stream limit. With HTTP/1.1 each exchange has a connection to itself.
///
/// Requests beyond the bound wait in order; beyond `maximumWaiting` they are refused.
final class HTTPConnectionPool: Sendable {
  private struct Waiter {
    var id: UInt64
    var continuation: CheckedContinuation<Void, any Error>
  }

  private struct State {
    /// The most recently used last: that one is the least likely to have been closed.
    var idle: [HTTPConnection] = []
    var shared: [HTTP2Connection] = []
    /// The dial that other callers wait for, since its connection may serve them too.
    var dial: EventLoopFuture<Void>?
    /// Whether the last dial selected HTTP/1.1, so that callers dial without waiting for others.
    var expectsHTTP1: Bool
    var leased = 0
    var waiters: [Waiter] = []
    var nextWaiter: UInt64 = 0
    var isShutDown = false

    /// Reserves a stream. Drains connections with superseded credentials, and those opened before
    /// `oldest`.
    mutating func reserveStream(tls: ClientTLS?, oldest: NIODeadline = .distantPast)
      -> HTTP2Connection?
    {
      for connection in shared where connection.tls !== tls || connection.opened < oldest {
        connection.drain(endingWatches: true)
      }
      shared.removeAll { $0.capacity.isDraining }
      return shared.first { $0.capacity.reserve() }
    }
  }

  private enum Step {
    case use(HTTP2Connection)
    case wait(EventLoopFuture<Void>)
    /// With the promise that others wait for, if they do.
    case dial(EventLoopPromise<Void>?)
  }

  static let maximumWaiting = 16_384
  private static let shutDownFailure = HTTPFailure.neverSent("the client was shut down")

  private let state: NIOLockedValueBox<State>
  private let connector: HTTPConnector
  private let maximumConnections: Int

  init(connector: HTTPConnector, maximumConnections: Int) {
    self.connector = connector
    self.maximumConnections = maximumConnections
    state = NIOLockedValueBox(State(expectsHTTP1: connector.tls == nil))
  }

  deinit { shutDown() }

  /// Runs `body` with a connection or a stream of one, which is kept if `body` reports it reusable.
  ///
  /// - Parameters:
  ///   - isLongRunning: For a watch or stream. It does not count against the bound, and with
  ///     HTTP/1.1 it gets a new connection.
  ///   - maximumAge: An older HTTP/2 connection is replaced.
  func withConnection<Value: Sendable>(
    for credential: IssuedCredential? = nil, isLongRunning: Bool = false,
    maximumAge: TimeAmount? = nil,
    _ body: (NegotiatedConnection) async throws -> (Value, reusable: Bool)
  ) async throws -> Value {
    if !isLongRunning { try await takeSlot() }
    defer { if !isLongRunning { returnSlot() } }
    let oldest: NIODeadline = maximumAge.map { .now() - $0 } ?? .distantPast
    var retries = 0
    while true {
      switch try await acquire(for: credential, takesIdle: !isLongRunning, oldest: oldest) {
      case .exclusive(let connection):
        do {
          let (result, reusable) = try await body(.exclusive(connection))
          keep(connection, reusable: reusable && !isLongRunning)
          return result
        } catch {
          connection.close()
          switch error {
          case HTTPFailure.silent, HTTPFailure.timedOut: closeIdle()
          default: break
          }
          throw error
        }
      case .shared(let connection):
        defer { connection.capacity.release() }
        do {
          let (result, reusable) = try await body(.shared(connection))
          if !reusable { connection.drain(endingWatches: true) }
          return result
        } catch HTTPFailure.neverSent where retries < connector.rules.immediateRetries {
          retries += 1
        }
      }
    }
  }

  /// Returns an HTTP/1.1 connection for the caller alone, or HTTP/2 with a reserved stream.
  private func acquire(for credential: IssuedCredential?, takesIdle: Bool, oldest: NIODeadline)
    async throws -> NegotiatedConnection
  {
    while true {
      let tls = try connector.currentTLS(for: credential)
      if takesIdle, let idle = takeIdle(tls: tls) { return .exclusive(idle) }
      let step: Step = try state.withLockedValue { state in
        guard !state.isShutDown else { throw Self.shutDownFailure }
        if let connection = state.reserveStream(tls: tls, oldest: oldest) {
          return .use(connection)
        }
        if state.expectsHTTP1 { return .dial(nil) }
        if let dial = state.dial { return .wait(dial) }
        let promise = connector.group.any().makePromise(of: Void.self)
        state.dial = promise.futureResult
        return .dial(promise)
      }
      switch step {
      case .use(let connection): return .shared(connection)
      case .wait(let dial): try await dial.get()
      case .dial(let promise):
        let result: Result<NegotiatedConnection, any Error>
        do { result = .success(try await adopt(connector.connect(tls: tls))) } catch {
          result = .failure(error)
        }
        if promise != nil { state.withLockedValue { $0.dial = nil } }
        promise?.completeWith(result.map { _ in })
        return try result.get()
      }
    }
  }

  /// Offers a new HTTP/2 connection to other callers, unless a concurrent dial has made it surplus.
  private func adopt(_ dialed: NegotiatedConnection) throws -> NegotiatedConnection {
    try state.withLockedValue { state in
      state.expectsHTTP1 = !dialed.isShared
      guard case .shared(let connection) = dialed else { return dialed }
      if !state.isShutDown { state.shared.append(connection) }
      let reserved = state.reserveStream(tls: connection.tls)
      if reserved !== connection { connection.drain(endingWatches: false) }
      guard let reserved else {
        throw state.isShutDown ? Self.shutDownFailure : .neverSent("it accepts no streams")
      }
      return .shared(reserved)
    }
  }

  /// Closes the idle connections, which share the path of a silent one. Each would otherwise cost
  /// another request its timeout.
  private func closeIdle() {
    let idle = state.withLockedValue { state in
      defer { state.idle = [] }
      return state.idle
    }
    for connection in idle { connection.close() }
  }

  /// Closes connections that were opened with superseded credentials: the server rejects their
  /// requests once the old certificate expires.
  private func takeIdle(tls: ClientTLS?) -> HTTPConnection? {
    while let connection = state.withLockedValue({ $0.idle.popLast() }) {
      if connection.isActive, connection.tls === tls { return connection }
      connection.close()
    }
    return nil
  }

  private func keep(_ connection: HTTPConnection, reusable: Bool) {
    let kept = state.withLockedValue { state in
      guard reusable, !state.isShutDown, connection.isActive,
        state.idle.count < maximumConnections
      else { return false }
      state.idle.append(connection)
      return true
    }
    if !kept { connection.close() }
  }

  private func takeSlot() async throws {
    let id: UInt64? = try state.withLockedValue { state in
      guard !state.isShutDown else { throw Self.shutDownFailure }
      if state.leased < maximumConnections {
        state.leased += 1
        return nil
      }
      guard state.waiters.count < Self.maximumWaiting else {
        throw HTTPFailure.neverSent("\(Self.maximumWaiting) requests are already pending")
      }
      state.nextWaiter += 1
      return state.nextWaiter
    }
    guard let id else { return }
    try await withTaskCancellationHandler {
      try await withCheckedThrowingContinuation { continuation in
        enum Outcome { case waits, goes, cancelled }
        let outcome: Outcome = state.withLockedValue { state in
          if Task.isCancelled { return .cancelled }
          if state.leased < maximumConnections {
            state.leased += 1
            return .goes
          }
          state.waiters.append(Waiter(id: id, continuation: continuation))
          return .waits
        }
        switch outcome {
        case .waits: break
        case .goes: continuation.resume()
        case .cancelled: continuation.resume(throwing: CancellationError())
        }
      }
    } onCancel: {
      let waiter: Waiter? = state.withLockedValue { state in
        guard let position = state.waiters.firstIndex(where: { $0.id == id }) else { return nil }
        return state.waiters.remove(at: position)
      }
      waiter?.continuation.resume(throwing: CancellationError())
    }
  }

  private func returnSlot() {
    let next: Waiter? = state.withLockedValue { state in
      // A waiter takes the slot over, so that nobody overtakes it.
      if !state.waiters.isEmpty { return state.waiters.removeFirst() }
      state.leased -= 1
      return nil
    }
    next?.continuation.resume()
  }

  /// Closes idle connections; running requests end by themselves.
  func shutDown() {
    let (idle, shared, waiters) = state.withLockedValue { state in
      defer {
        state.shared = []
        state.idle = []
        state.waiters = []
        state.isShutDown = true
      }
      return (state.idle, state.shared, state.waiters)
    }
    for connection in idle where connection.isActive { connection.close() }
    for connection in shared { connection.drain(endingWatches: false) }
    for waiter in waiters {
      waiter.continuation.resume(throwing: Self.shutDownFailure)
    }
  }
}
