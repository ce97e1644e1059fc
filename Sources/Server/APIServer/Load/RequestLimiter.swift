import HTTPServing
import KubernetesCore
import NIOCore
import Synchronization

/// Bounds the requests that are worked on at one time, fairly between users: whoever asks for more
/// than a share waits, and whoever has too many waiting gets 429, while others are served.
final class RequestLimiter: Sendable {
  /// How requests are told apart; each kind has bounds of its own.
  enum Kind: Sendable {
    case reading, mutating
    /// What the cluster itself lives on: health, and the leases and statuses of its parts.
    case system
    /// Watches and the like, which last as long as their clients wish.
    case longRunning
    /// A node's renewal of its own Lease. Each node has one such seat, and there is no queue.
    case renewal
    /// A large list of a peer view, until it is sent. When hundreds of nodes restart, lists that
    /// share the bandwidth would all time out and begin again.
    case largeList
  }

  /// Holds a seat until it is released.
  final class Seat: Sendable {
    private let queue: RequestQueue
    private let user: String

    fileprivate init(_ queue: RequestQueue, user: String) { (self.queue, self.user) = (queue, user) }

    deinit { queue.leave(user: user) }
  }

  static let maximumLargeLists: Int = 16

  /// Enough for 5,000 nodes on one server while a write takes four seconds.
  private static let maximumRenewals: Int = 2_000

  /// The total is sized for thousands of nodes, each of which is its own user.
  static let maximumLongRunningPerUser = 7_500

  private let reading: RequestQueue
  private let mutating: RequestQueue
  private let system: RequestQueue
  private let longRunning: RequestQueue
  private let renewals: RequestQueue = RequestQueue(seats: RequestLimiter.maximumRenewals, perUser: 1)
  /// Has no queue, because a waiting list would keep its seat in flow control.
  private let largeLists: RequestQueue = RequestQueue(
    seats: RequestLimiter.maximumLargeLists, perUser: 2)

  init(
    reading: FairQueues.Limits, mutating: FairQueues.Limits, maximumSystem: Int = 1_000,
    maximumLongRunning: Int = 200_000, waitMilliseconds: UInt64 = 10_000
  ) {
    self.reading = RequestQueue(limits: reading, waitMilliseconds: waitMilliseconds)
    self.mutating = RequestQueue(limits: mutating, waitMilliseconds: waitMilliseconds)
    system = RequestQueue(seats: maximumSystem, perUser: maximumSystem)
    // Nobody waits for one of these to end.
    var limits = FairQueues.Limits(places: maximumLongRunning, waitingOfOne: 0, waiting: 0)
    limits.placesOfOne = min(limits.placesOfOne, Self.maximumLongRunningPerUser)
    longRunning = RequestQueue(limits: limits, waitMilliseconds: 0)
  }

  /// Requests that are worked on.
  var current: (readOnly: Int, mutating: Int) { (reading.working, mutating.working) }

  static let tooMany = APIStatus(
    code: 429, reason: "TooManyRequests",
    message: "Too many requests, please try again later.", retryAfterSeconds: 1)

  /// Suspends until the request may be worked on. False: it is refused, and must not `leave`.
  func enter(_ kind: Kind, user: String) async -> Bool { await queue(kind).enter(user: user) }

  func leave(_ kind: Kind, user: String) { queue(kind).leave(user: user) }

  /// Like `enter`, for work that outlives its handler. Returns nil if it is rejected.
  func seat(_ kind: Kind, user: String) async -> Seat? {
    await enter(kind, user: user) ? Seat(queue(kind), user: user) : nil
  }

  private func queue(_ kind: Kind) -> RequestQueue {
    switch kind {
    case .reading: reading
    case .mutating: mutating
    case .system: system
    case .longRunning: longRunning
    case .renewal: renewals
    case .largeList: largeLists
    }
  }
}

/// The waiting of `FairQueues`: tasks that are suspended until their request may begin.
final class RequestQueue: Sendable {
  private typealias Continuation = CheckedContinuation<Bool, Never>

  private struct State {
    var queues: FairQueues
    var nextID = 0
    var retryAfter: RetryAfter = RetryAfter()
    /// Of those that the queues hold, and that have come so far as to suspend.
    var suspended: [Int: Continuation] = [:]
    /// Decided before they came so far.
    var decided: [Int: Bool] = [:]
  }

  private let state: Mutex<State>
  private let waitMilliseconds: UInt64

  init(limits: FairQueues.Limits, waitMilliseconds: UInt64) {
    state = Mutex(State(queues: FairQueues(limits: limits)))
    self.waitMilliseconds = waitMilliseconds
  }

  /// Creates a limit that rejects a request instead of queueing it.
  convenience init(seats: Int, perUser: Int) {
    self.init(
      limits: FairQueues.Limits(places: seats, placesOfOne: perUser, waitingOfOne: 0, waiting: 0),
      waitMilliseconds: 0)
  }

  /// Requests that are worked on.
  var working: Int { state.withLock { $0.queues.working } }
  var waiting: Int { state.withLock { $0.queues.waiting } }

  /// Whether `enter` would refuse one more request of the user now.
  func isFull(for user: String) -> Bool { state.withLock { $0.queues.isFull(for: user) } }

  /// Counts a rejected request, and returns its response.
  func rejection() -> APIStatus {
    let now = Int(NIODeadline.now().uptimeNanoseconds / 1_000_000_000)
    var status = RequestLimiter.tooMany
    status.retryAfterSeconds = state.withLock { $0.retryAfter.reject(atSecond: now) }
    return status
  }

  func enter(user: String) async -> Bool {
    let (decision, id, refused) = state.withLock { state in
      state.nextID += 1
      let id = state.nextID
      let decision = state.queues.arrive(user: user, id: id)
      var refused: Continuation?
      if case .waitInsteadOf(let other) = decision { refused = Self.decide(other, false, &state) }
      return (decision, id, refused)
    }
    refused?.resume(returning: false)
    switch decision {
    case .start: return true
    case .refuse: return false
    case .wait, .waitInsteadOf: return await wait(user: user, id: id)
    }
  }

  private func wait(user: String, id: Int) async -> Bool {
    // Only while the server has more to do than places: what a task costs does not matter here.
    let milliseconds = waitMilliseconds
    let limit = Task { [weak self] in
      try await Task.sleep(nanoseconds: milliseconds * 1_000_000)
      self?.giveUp(user: user, id: id)
    }
    let mayBegin = await withTaskCancellationHandler {
      await withCheckedContinuation { (continuation: Continuation) in
        let decided = state.withLock { state -> Bool? in
          if let decided = state.decided.removeValue(forKey: id) { return decided }
          state.suspended[id] = continuation
          return nil
        }
        if let decided { continuation.resume(returning: decided) }
      }
    } onCancel: {
      giveUp(user: user, id: id)
    }
    limit.cancel()
    return mayBegin
  }

  private func giveUp(user: String, id: Int) {
    let continuation = state.withLock { state -> Continuation? in
      guard state.queues.leave(user: user, id: id) else { return nil }
      return Self.decide(id, false, &state)
    }
    continuation?.resume(returning: false)
  }

  func leave(user: String) {
    let started = state.withLock { state in
      state.queues.end(user: user).compactMap { Self.decide($0, true, &state) }
    }
    for continuation in started { continuation.resume(returning: true) }
  }

  /// Tells a waiting request what became of it: now, if it is suspended, or when it comes so far.
  private static func decide(_ id: Int, _ mayBegin: Bool, _ state: inout State) -> Continuation? {
    if let continuation = state.suspended.removeValue(forKey: id) { return continuation }
    state.decided[id] = mayBegin
    return nil
  }
}
