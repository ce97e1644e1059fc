import ConnectionSupport
import NIOCore
import Synchronization

/// The connections of a listener and the tasks that answer on them, so that a stop can close the
/// ones and wait for the others: their event loops must outlive them.
final class OpenConnections: Sendable {
  /// The longest wait of a stop for clients to learn of it, and then for responses in flight. The
  /// supervisor kills a server after ten seconds.
  static let noticeMilliseconds = 1_000
  static let answerMilliseconds = 4_000
  /// The time without a request in flight that ends either wait.
  static let quietMilliseconds = 60

  private struct State {
    var channels: [ObjectIdentifier: Member] = [:]
    /// How many there have been.
    var count: UInt64 = 0
    /// The connections whose clients may not know yet that the listener is leaving.
    var unaware: Set<ObjectIdentifier> = []
    var search = RoomSearch()
    var tasks = 0
    var isStopping = false
    var waiters: [CheckedContinuation<Void, Never>] = []
  }

  private let state = Mutex(State())
  private let leaving = Atomic<Bool>(false)
  /// Requests that are yet to be answered, but for those that take as long as their client wishes.
  private let unanswered = Atomic<Int>(0)
  private let maximum: Int
  /// So many places are kept free as long as there are connections that nobody uses.
  var reserve: Int { maximum / 8 }

  let executors: LoopExecutors
  let timeouts: LoopTimeouts
  let rooms: BodyRooms
  let saturation: SaturationLog

  init(
    name: String, maximum: Int, executors: LoopExecutors, timeouts: LoopTimeouts, rooms: BodyRooms
  ) {
    saturation = SaturationLog(listener: name)
    self.maximum = maximum
    self.executors = executors
    self.timeouts = timeouts
    self.rooms = rooms
  }

  /// False where there are too many, or the listener is stopping: the connection has to go.
  func add(_ channel: any Channel) -> Bool {
    let (isTaken, crowd) = state.withLock { state in
      guard !state.isStopping else { return (false, [Member]()) }
      let isTaken = state.channels.count < maximum
      if isTaken {
        state.count += 1
        state.channels[ObjectIdentifier(channel)] = Member(channel: channel, number: state.count)
      }
      let isCrowded = state.channels.count > maximum - reserve && state.search.begin()
      return (isTaken, isCrowded ? Array(state.channels.values) : [])
    }
    if !crowd.isEmpty { makeRoom(among: crowd) }
    guard isTaken else {
      if !state.withLock({ $0.isStopping }) {
        saturation.rejected(maximum: maximum, isFileLimit: maximum < FileDescriptors.ceiling)
      }
      return false
    }
    channel.closeFuture.whenComplete { _ in
      self.state.withLock { state in
        state.channels[ObjectIdentifier(channel)] = nil
        state.unaware.remove(ObjectIdentifier(channel))
      }
    }
    return true
  }

  func endSearch(hasFoundEnough: Bool) {
    state.withLock { $0.search.end(hasFoundEnough: hasFoundEnough) }
  }

  /// False where the listener is stopping: nothing new begins.
  func beginTask() -> Bool {
    state.withLock { state in
      guard !state.isStopping else { return false }
      state.tasks += 1
      return true
    }
  }

  func endTask() {
    let waiters = state.withLock { state in
      state.tasks -= 1
      precondition(state.tasks >= 0, "a task ended without having started")
      guard state.tasks == 0 else { return [CheckedContinuation<Void, Never>]() }
      let waiters = state.waiters
      state.waiters = []
      return waiters
    }
    for waiter in waiters { waiter.resume() }
  }

  /// Whether clients are to be told to go elsewhere.
  var isLeaving: Bool { leaving.load(ordering: .relaxed) }

  func beginRequest() { unanswered.add(1, ordering: .relaxed) }
  func endRequest() { unanswered.subtract(1, ordering: .relaxed) }

  /// Makes each further HTTP/1.1 response close its connection. Call it before `leave`.
  func endKeepAlive() { leaving.store(true, ordering: .relaxed) }

  /// Has the clients go elsewhere, and returns when what they asked for is answered, or when that
  /// takes too long: a write whose answer is lost may have happened, and its client can't know.
  func leave() async {
    let channels = state.withLock { state in
      state.unaware = Set(state.channels.keys)
      return state.channels.values.map(\.channel)
    }
    for channel in channels { channel.eventLoop.execute { self.dismiss(channel) } }
    await waitForQuiet(atMost: Self.noticeMilliseconds) { $0.unaware.isEmpty }
    for channel in state.withLock({ $0.channels.values.map(\.channel) }) {
      channel.eventLoop.execute {
        try? channel.pipeline.syncOperations.handler(type: ConnectionLiveness.self).end()
      }
    }
    await waitForQuiet(atMost: Self.answerMilliseconds) { _ in true }
  }

  /// Tells the client of a connection to go elsewhere. Call it on the connection's event loop.
  ///
  /// HTTP/1.1 can say so only in a response, so an idle connection stays open for one more request.
  func dismiss(_ channel: any Channel) {
    let id = ObjectIdentifier(channel)
    let acknowledged = { _ = self.state.withLock { $0.unaware.remove(id) } }
    let operations = channel.pipeline.syncOperations
    if let liveness = try? operations.handler(type: ConnectionLiveness.self) {
      liveness.leave(acknowledged: acknowledged)
    } else if (try? operations.handler(type: HTTP1Connection.self))?.isAnswering == true {
      acknowledged()
    }
  }

  private func waitForQuiet(atMost milliseconds: Int, and isReady: (State) -> Bool) async {
    let step = 20
    var quiet = 0
    for _ in 0..<(milliseconds / step) {
      guard state.withLock({ !$0.channels.isEmpty }), quiet < Self.quietMilliseconds,
        (try? await Task.sleep(for: .milliseconds(step))) != nil
      else { return }
      let isQuiet = unanswered.load(ordering: .relaxed) == 0 && state.withLock { isReady($0) }
      quiet = isQuiet ? quiet + step : 0
    }
  }

  /// Closes all connections, which cancels their tasks, and returns once those have ended.
  func stop() async {
    let channels = state.withLock { state in
      state.isStopping = true
      return state.channels.values.map(\.channel)
    }
    for channel in channels { channel.close(promise: nil) }
    await withCheckedContinuation { continuation in
      let isDone = state.withLock { state in
        if state.tasks == 0 { return true }
        state.waiters.append(continuation)
        return false
      }
      if isDone { continuation.resume() }
    }
  }
}
