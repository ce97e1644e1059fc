import ConnectionSupport
import NIOCore
import Synchronization

/// The connections of a listener and the tasks that answer on them, so that a stop can close the
/// ones and wait for the others: their event loops must outlive them.
final class OpenConnections: Sendable {
  /// How long a stop waits for answers, and how long nothing must be asked for until it goes on: a
  /// client may have begun a request before it heard that it should go elsewhere.
  static let answerMilliseconds = 2_000
  static let quietMilliseconds = 100

  private struct State {
    var channels: [ObjectIdentifier: Member] = [:]
    /// How many there have been.
    var count: UInt64 = 0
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
      self.state.withLock { $0.channels[ObjectIdentifier(channel)] = nil }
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

  /// Has the clients go elsewhere, and returns when what they asked for is answered, or when that
  /// takes too long: a write whose answer is lost may have happened, and its client can't know.
  func leave() async {
    leaving.store(true, ordering: .relaxed)
    let channels = state.withLock { $0.channels.values.map(\.channel) }
    for channel in channels {
      channel.eventLoop.execute {
        // A connection of HTTP/1.1 is told with its next answer.
        let liveness = try? channel.pipeline.syncOperations.handler(type: ConnectionLiveness.self)
        liveness?.leave()
      }
    }
    let step = 20
    var quiet = 0
    for _ in 0..<(Self.answerMilliseconds / step) {
      guard state.withLock({ !$0.channels.isEmpty }), quiet < Self.quietMilliseconds,
        (try? await Task.sleep(for: .milliseconds(step))) != nil
      else { return }
      quiet = unanswered.load(ordering: .relaxed) == 0 ? quiet + step : 0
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
