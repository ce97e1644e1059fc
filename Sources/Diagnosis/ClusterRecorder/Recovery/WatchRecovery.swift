import KubernetesCore

/// Decides how one feed continues after each watch and list. Pure; times are Unix milliseconds.
struct WatchRecovery: Sendable {
  enum Event: Sendable {
    /// With the position of the session's list; nil if there was none, or it failed.
    case started(position: UInt64?, isWithheld: Bool)
    case watchEnded(position: UInt64, began: UInt64, error: APIStatus?)
    case watchTested(isAllowed: Bool)
    case listed(position: UInt64, hasChanges: Bool)
    /// With a value for `RecordedCluster.withheld`.
    case listFailed(String)
  }

  /// Performed in order. The last one is `watch`, `testWatch` or `list`, and yields the next event.
  enum Action: Sendable, Equatable {
    case watch(after: UInt64)
    case testWatch
    case list
    /// Ends the session unless the server responds promptly.
    case probe
    case rediscover
    case wait(milliseconds: UInt64)
    case recordGap(from: UInt64, cause: String)
    case writeList(unseenSince: UInt64)
    case withhold(String)
    case resume
  }

  /// The time since the last watch that worked.
  private struct Outage {
    var since: UInt64
    var cause: String
    /// Whether it is a gap even if a list shows no difference.
    var isGap: Bool = false
  }

  /// The longest time for which failing watches are repeated without a list.
  private static let patience: UInt64 = 3_000
  private static let longestRetrySeconds: Int = 30
  /// The lists without a working watch between them, after which the resource is withheld.
  private static let maximumRelists: Int = 2

  private var position: UInt64 = 0
  private var outage: Outage?
  private var relists: Int = 0
  private var isWithheld: Bool = false
  private var backoff: Backoff = Backoff(initialMilliseconds: 2_000, maximumMilliseconds: 60_000)

  /// Between watches, the time from which readers must not take the feed to be complete.
  var delayedSince: UInt64? { isWithheld ? nil : outage?.since }

  /// - Parameter jitter: From 0 to 1; spreads the retries of withheld resources.
  mutating func handle(_ event: Event, now: UInt64, jitter: Double) -> [Action] {
    switch event {
    case .started(let start, let wasWithheld):
      (position, isWithheld) = (start ?? 0, wasWithheld)
      if isWithheld { return retryLater(jitter) }
      return [start.map(Action.watch) ?? .list]
    case .watchEnded(let reached, let began, let error):
      let hasWorked = reached != position || now > began + (error == nil ? 1_000 : Self.patience)
      position = reached
      return afterWatch(error, hasWorked: hasWorked, now: now, jitter: jitter)
    case .watchTested(let isAllowed): return isAllowed ? [.list] : retryLater(jitter)
    case .listFailed(let error): return withhold(error, jitter)
    case .listed(let listed, let hasChanges):
      var actions: [Action] = []
      if let outage, hasChanges || outage.isGap || isWithheld {
        actions.append(.recordGap(from: outage.since, cause: outage.cause))
      }
      actions.append(.writeList(unseenSince: outage?.since ?? now - min(now, Self.patience)))
      if isWithheld { actions.append(.resume) }
      (position, outage, isWithheld) = (listed, nil, false)
      return actions + [.watch(after: listed)]
    }
  }

  private mutating func afterWatch(
    _ error: APIStatus?, hasWorked: Bool, now: UInt64, jitter: Double
  )
    -> [Action]
  {
    if hasWorked {
      (outage, relists) = (nil, 0)
      backoff.reset()
    }
    let (code, since) = (error?.code, outage?.since ?? now)
    let cause = String((error?.message ?? "its watch ended at once").prefix(300))
    outage = Outage(since: since, cause: cause)
    if code == 403 { return withhold("", jitter) }
    var actions: [Action] = []
    // A proxy responds 502 for a server that is down.
    if code == 401 || code == 502 || code == 503 { actions.append(.probe) }
    if code == 404 { actions.append(.rediscover) }
    var pause: UInt64 = 0
    if !hasWorked && code != 410 || code == 429 {
      let seconds = min(error?.retryAfterSeconds ?? 0, Self.longestRetrySeconds)
      pause = max(500, UInt64(clamping: seconds) * 1_000)
      actions.append(.wait(milliseconds: pause))
    }
    guard code == 410 || now + pause > since + Self.patience else {
      return actions + [.watch(after: position)]
    }
    // An idle watch expires routinely, and a CRD's first reader gets 429 while its cache fills.
    outage?.isGap = code != 410 && (code != 429 || pause > Self.patience)
    relists += 1
    return actions + (relists > Self.maximumRelists ? withhold(cause, jitter) : [.list])
  }

  private mutating func withhold(_ error: String, _ jitter: Double) -> [Action] {
    (exchange(&isWithheld, with: true) ? [] : [.withhold(error)]) + retryLater(jitter)
  }

  private mutating func retryLater(_ jitter: Double) -> [Action] {
    [.wait(milliseconds: UInt64(backoff.next(jitter: jitter))), .testWatch]
  }
}
