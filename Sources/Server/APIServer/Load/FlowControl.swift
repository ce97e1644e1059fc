import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import MetricFamilies
import NIOHTTP1
import Synchronization

/// Gives each request its place among the cluster's priority levels, as flow schemas say
/// (KEP-1040).
///
/// A limited level has a share of the places of all, which it keeps for itself: requests take
/// milliseconds, so that a level seldom needs what another one could lend. What exempt levels take,
/// and all others together, is bounded by `RequestLimiter`.
final class FlowControl: Sendable {
  /// Where a request belongs.
  struct Place: Sendable {
    fileprivate let schemaUID: String
    fileprivate let levelUID: String
    /// Where it waits for its turn; nil: its level has no bound.
    let queue: RequestQueue?
    /// The flow that it belongs to, among those of its level.
    let flow: String

    /// Tells the client, by identifiers that say nothing to whoever may not read the objects.
    func tell(_ headers: inout HTTPHeaders) {
      guard !levelUID.isEmpty, !schemaUID.isEmpty else { return }
      headers.add(name: FlowControl.schemaHeader, value: schemaUID)
      headers.add(name: FlowControl.levelHeader, value: levelUID)
    }
  }

  private struct Level: Sendable {
    let uid: String
    let resourceVersion: String
    /// The shares of all levels, from which `limits` was computed.
    let shares: Int64
    let limits: FairQueues.Limits?
    let queue: RequestQueue?
  }

  static let group = "flowcontrol.apiserver.k8s.io"
  static let schemaHeader: String = "X-Kubernetes-PF-FlowSchema-UID"
  static let levelHeader: String = "X-Kubernetes-PF-PriorityLevel-UID"

  private let configuration: WatchedIndex<FlowConfiguration>
  private let places: Int
  private let waitMilliseconds: UInt64
  /// The levels in use, by name.
  private let levels: Mutex<[String: Level]> = Mutex([:])
  private let subscription: ChangeSubscription
  /// Yields after levels or schemas have changed; for one reader.
  let changes: AsyncStream<Void>

  /// - Parameters:
  ///   - places: requests of all limited levels that are worked on at one time.
  ///   - waitMilliseconds: after which one that waits is refused.
  init(store: any EventStore, places: Int, waitMilliseconds: UInt64) {
    configuration = WatchedIndex(store: store)
    self.places = places
    self.waitMilliseconds = waitMilliseconds
    let (changes, signal) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    self.changes = changes
    subscription = ChangeSubscription(store, prefixes: FlowConfiguration.prefixes)
    subscription.begin { signal.yield() }
  }

  static func prefix(_ resource: String) -> Key {
    Key(resource: resource, group: group, namespace: nil, name: "")
  }

  func stop() {
    subscription.stop()
    configuration.stop()
  }

  func place(of info: RequestInfo, _ user: UserInfo) -> Place? {
    configuration.read { configuration -> Place? in
      guard let schema = configuration.classifier.schema(of: info, user),
        let level = self.level(schema.level, in: configuration)
      else { return nil }
      return Place(
        schemaUID: schema.uid, levelUID: level.uid, queue: level.queue,
        flow: level.queue == nil ? "" : schema.flow(of: info, user))
    }
  }

  /// Returns a level with its current limits. It keeps its queue while they stay the same.
  private func level(_ name: String, in configuration: FlowConfiguration) -> Level? {
    guard let object = configuration.levels[name] else { return nil }
    let (version, shares) = (object.meta.resourceVersion, configuration.shares)
    let old = levels.withLock { $0[name] }
    if let old, old.resourceVersion == version, old.shares == shares { return old }
    let limits = Self.limits(of: object, shares: shares, places: places)
    let queue =
      old?.uid == object.meta.uid && old?.limits == limits
      ? old?.queue : limits.map { RequestQueue(limits: $0, waitMilliseconds: waitMilliseconds) }
    let level = Level(
      uid: object.meta.uid, resourceVersion: version, shares: shares, limits: limits, queue: queue)
    levels.withLock { levels in
      levels[name] = level
      if levels.count > configuration.levels.count {
        levels = levels.filter { configuration.levels[$0.key] != nil }
      }
    }
    return level
  }

  static func shares(of level: JSONValue) -> Int64 {
    let limited = level.at("spec", "limited")
    return limited.map { $0["nominalConcurrencyShares"]?.intValue ?? 30 } ?? 0
  }

  /// Nil for an exempt level.
  ///
  /// - Parameter shares: those of all levels, by which the places are divided, rounded up.
  static func limits(of level: JSONValue, shares: Int64, places: Int) -> FairQueues.Limits? {
    guard let limited = level.at("spec", "limited") else { return nil }
    let own = Self.shares(of: level)
    let places = own == 0 ? 0 : (Int64(places) * own + shares - 1) / shares
    let queuing = limited.at("limitResponse", "queuing")
    guard limited.at("limitResponse", "type")?.stringValue == "Queue" else {
      return FairQueues.Limits(
        places: Int(places), placesOfOne: Int(places), waitingOfOne: 0, waiting: 0)
    }
    let length = queuing?["queueLengthLimit"]?.intValue ?? 50
    // A flow upstream is dealt a hand of queues, and may fill each of them.
    return FairQueues.Limits(
      places: Int(places), waitingOfOne: Int(length * (queuing?["handSize"]?.intValue ?? 8)),
      waiting: Int(length * (queuing?["queues"]?.intValue ?? 64)))
  }

  // MARK: Figures

  var families: [MetricFamily] {
    let levels = configuration.read { configuration -> [(String, Level)] in
      configuration.levels.keys.sorted().compactMap { name in
        self.level(name, in: configuration).map { (name, $0) }
      }
    }
    var seats = MetricFamily(
      "apiserver_flowcontrol_nominal_limit_seats", .gauge,
      "Concurrency limit of a priority level, in seats.")
    var executing = MetricFamily(
      "apiserver_flowcontrol_current_executing_requests", .gauge,
      "Requests executing at a priority level.")
    var waiting = MetricFamily(
      "apiserver_flowcontrol_current_inqueue_requests", .gauge,
      "Requests queued at a priority level.")
    for (name, level) in levels {
      guard let queue = level.queue, let limits = level.limits else { continue }
      let labels: KeyValuePairs = ["priority_level": name]
      seats.add(limits.places, labels)
      executing.add(queue.working, labels)
      waiting.add(queue.waiting, labels)
    }
    return [seats, executing, waiting]
  }
}
