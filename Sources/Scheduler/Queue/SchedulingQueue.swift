import KubernetesClient
import KubernetesCore

/// The pods that wait for a node. Pure: times in milliseconds are passed in.
///
/// Active pods are tried by priority, then in the order of arrival. A pod that fits nowhere waits
/// until something changes, and then for its backoff, which doubles with each try in vain. While no pod is
/// active the backoff is cut short.
public struct SchedulingQueue: Sendable {
  /// Upstream's podInitialBackoffSeconds and podMaxBackoffSeconds.
  public static let initialBackoffMilliseconds: Int64 = 1_000
  public static let maximumBackoffMilliseconds: Int64 = 10_000
  /// Waiting pods are tried again after this even if nothing seems to have changed.
  public static let maximumWaitMilliseconds: Int64 = 300_000

  /// What changed in the cluster.
  enum Change: Hashable {
    /// Whatever may let any pod fit: a node, or what is free there.
    case room
    /// A pod came to a node, or is another one by its labels.
    case neighbours
    case devices

    /// Whether the pod may fit now where it did not before.
    func mayHelp(_ pod: SchedulingPod) -> Bool {
      switch self {
      case .room: true
      case .neighbours: !pod.affinity.isEmpty || !pod.spread.isEmpty
      case .devices: !pod.deviceClaims.isEmpty || !pod.requests.extended.isEmpty
      }
    }
  }

  private enum Place: Equatable {
    case active
    /// Tried in vain; nothing has changed since.
    case waiting(since: Int64)
    /// Its claims are being bound: their changes let it be tried again, and nothing else.
    case awaitingVolumes(since: Int64)
    case backingOff(until: Int64)
    /// As before, but the time is needed: what the last try wrote failed, or is not seen at once.
    case sittingOut(until: Int64)
  }

  private struct Entry {
    var pod: SchedulingPod
    var cause: UInt64
    var place: Place
    var attempts = 0
    /// Whether the last try wrote something for the pod.
    var hasWritten = false
    var triedAt: Int64 = 0
    var arrival: UInt64
  }

  private struct Order: Comparable {
    var priority: Int64
    var arrival: UInt64
    var uid: String

    static func < (left: Self, right: Self) -> Bool {
      if left.priority != right.priority { return left.priority > right.priority }
      return left.arrival < right.arrival
    }
  }

  /// Changes of the cluster are looked at together, at most this often: a thousand waiting pods
  /// times a thousand changes would be a million looks.
  static let lookMilliseconds: Int64 = 20

  private var entries: [String: Entry] = [:]
  private var active: [Order] = []
  /// The uids of the entries that are not active.
  private var inactive: Set<String> = []
  /// The uids of pods by the claims that they name.
  private var claimants: [ObjectKey: Set<String>] = [:]
  private var changes: Set<Change> = []
  private var lookedAt: Int64 = .min
  private var arrivals: UInt64 = 0

  public init() {}

  public var isEmpty: Bool { entries.isEmpty }

  /// Adds a pod, or takes note of its change, which may let it fit.
  public mutating func add(_ pod: SchedulingPod, cause: UInt64, now: Int64) {
    if var entry = entries[pod.uid] {
      let isSame =
        entry.pod.object["spec"] == pod.object["spec"] && entry.pod.labels == pod.labels
        && entry.pod.deviceClaims == pod.deviceClaims
      entry.pod = pod
      entries[pod.uid] = entry
      // The status that this scheduler wrote itself is no reason to try again.
      if !isSame {
        entries[pod.uid]?.cause = cause
        retry(pod.uid, now: now)
      }
      return
    }
    arrivals += 1
    entries[pod.uid] = Entry(pod: pod, cause: cause, place: .active, arrival: arrivals)
    for claim in pod.claims { claimants[claim, default: []].insert(pod.uid) }
    push(pod.uid)
  }

  public mutating func remove(_ uid: String) {
    for claim in entries[uid]?.pod.claims ?? [] {
      claimants[claim]?.remove(uid)
      if claimants[claim]?.isEmpty == true { claimants[claim] = nil }
    }
    entries[uid] = nil
    inactive.remove(uid)
  }

  /// The next pod to try. It stays known until it is placed (`remove`) or failed.
  public mutating func pop() -> (pod: SchedulingPod, cause: UInt64)? {
    while let order = popOrder() {
      // Orders of pods that were removed or moved meanwhile are void.
      guard let entry = entries[order.uid], entry.place == .active,
        entry.arrival == order.arrival
      else { continue }
      return (entry.pod, entry.cause)
    }
    return nil
  }

  /// The pod fits nowhere.
  ///
  /// - Parameter hasWritten: whether something was written for it, or should have been: that others make way,
  ///   or where its claims go.
  public mutating func failed(_ uid: String, now: Int64, hasWritten: Bool = false) {
    guard entries[uid] != nil else { return }
    entries[uid]?.hasWritten = hasWritten
    inactive.insert(uid)
    entries[uid]?.place = .waiting(since: now)
    entries[uid]?.attempts += 1
    entries[uid]?.triedAt = now
  }

  /// The pod can't be looked at yet: it waits for a change, and has not been tried in vain.
  mutating func postpone(_ uid: String, now: Int64) {
    guard entries[uid] != nil else { return }
    inactive.insert(uid)
    entries[uid]?.place = .waiting(since: now)
  }

  /// The pod has its node, and waits for its claims.
  mutating func awaitsVolumes(_ uid: String, now: Int64) {
    guard entries[uid] != nil else { return }
    inactive.insert(uid)
    entries[uid]?.place = .awaitingVolumes(since: now)
  }

  /// A claim came or changed: its pods are tried again at once.
  mutating func claimChanged(_ claim: ObjectKey) {
    for uid in claimants[claim] ?? [] where entries[uid]?.place != .active { activate(uid) }
  }

  /// The pod fits, but could not be bound: it is tried again soon.
  public mutating func failedToBind(_ pod: SchedulingPod, cause: UInt64, now: Int64) {
    arrivals += 1
    var entry = Entry(pod: pod, cause: cause, place: .active, arrival: arrivals)
    entry.attempts = 1
    entry.triedAt = now
    entry.place = .sittingOut(until: now &+ Self.backoff(entry.attempts))
    entries[pod.uid] = entry
    for claim in pod.claims { claimants[claim, default: []].insert(pod.uid) }
    inactive.insert(pod.uid)
  }

  /// Something changed that may let waiting pods fit; `advance` moves them.
  mutating func clusterChanged(_ change: Change = .room) { changes.insert(change) }

  /// Moves pods whose time has come.
  public mutating func advance(to now: Int64) {
    guard lookedAt == .min || now &- lookedAt >= Self.lookMilliseconds else { return }
    lookedAt = now
    for uid in inactive {
      guard let entry = entries[uid] else { continue }
      switch entry.place {
      case .active: break
      case .backingOff(let until), .sittingOut(let until): if until <= now { activate(uid) }
      case .awaitingVolumes(let since):
        if now &- since >= Self.maximumWaitMilliseconds { activate(uid) }
      case .waiting(let since):
        if now &- since >= Self.maximumWaitMilliseconds {
          activate(uid)
        } else if changes.contains(where: { $0.mayHelp(entry.pod) }) {
          retry(uid, now: now)
        }
      }
    }
    changes = []
    if inactive.count == entries.count { activateSoonest() }
  }

  /// Has the pod tried next whose backoff would end first: there is nothing else to do.
  private mutating func activateSoonest() {
    var soonest: (until: Int64, arrival: UInt64, uid: String)?
    for uid in inactive {
      guard let entry = entries[uid], case .backingOff(let until) = entry.place else { continue }
      let candidate = (until, entry.arrival, uid)
      if soonest.map({ candidate < $0 }) ?? true { soonest = candidate }
    }
    if let soonest { activate(soonest.uid) }
  }

  private mutating func retry(_ uid: String, now: Int64) {
    guard let entry = entries[uid], entry.place != .active else { return }
    let until = entry.triedAt &+ Self.backoff(entry.attempts)
    if until <= now {
      activate(uid)
    } else {
      entries[uid]?.place = entry.hasWritten ? .sittingOut(until: until) : .backingOff(until: until)
    }
  }

  private mutating func activate(_ uid: String) {
    inactive.remove(uid)
    entries[uid]?.place = .active
    push(uid)
  }

  private static func backoff(_ attempts: Int) -> Int64 {
    let shift = Int64(min(max(attempts - 1, 0), 16))
    return min(initialBackoffMilliseconds << shift, maximumBackoffMilliseconds)
  }

  // A binary heap.
  private mutating func push(_ uid: String) {
    guard let entry = entries[uid] else { return }
    active.append(Order(priority: entry.pod.priority, arrival: entry.arrival, uid: uid))
    var child = active.count - 1
    while child > 0, active[child] < active[(child - 1) / 2] {
      active.swapAt(child, (child - 1) / 2)
      child = (child - 1) / 2
    }
  }

  private mutating func popOrder() -> Order? {
    guard let first = active.first else { return nil }
    active.swapAt(0, active.count - 1)
    active.removeLast()
    var parent = 0
    while true {
      var least = parent
      for child in [2 * parent + 1, 2 * parent + 2]
      where child < active.count && active[child] < active[least] {
        least = child
      }
      if least == parent { return first }
      active.swapAt(parent, least)
      parent = least
    }
  }
}
