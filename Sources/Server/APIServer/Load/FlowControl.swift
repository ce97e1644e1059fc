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
    let limits: FairQueues.Limits?
    let queue: RequestQueue?
  }

  private struct Compiled: Sendable {
    var classifier: FlowClassifier
    var levels: [String: Level]
  }

  private struct State {
    var compiled: Compiled?
    /// The levels as they last were: who still is in their queues goes on there.
    var levels: [String: Level] = [:]
    /// Counts changes, so that what was compiled from an older state is not kept.
    var changes = 0
  }

  static let group = "flowcontrol.apiserver.k8s.io"
  static let schemaHeader: String = "X-Kubernetes-PF-FlowSchema-UID"
  static let levelHeader: String = "X-Kubernetes-PF-PriorityLevel-UID"

  private let store: any EventStore
  private let places: Int
  private let waitMilliseconds: UInt64
  private let state = Mutex(State())
  private let subscription: ChangeSubscription
  /// Yields after levels or schemas have changed; for one reader.
  let changes: AsyncStream<Void>

  /// - Parameters:
  ///   - places: requests of all limited levels that are worked on at one time.
  ///   - waitMilliseconds: after which one that waits is refused.
  init(store: any EventStore, places: Int, waitMilliseconds: UInt64) {
    self.store = store
    self.places = places
    self.waitMilliseconds = waitMilliseconds
    let (changes, signal) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    self.changes = changes
    subscription = ChangeSubscription(
      store, prefixes: [Self.prefix("flowschemas"), Self.prefix("prioritylevelconfigurations")])
    subscription.begin { [weak self] in
      self?.state.withLock { state in
        state.compiled = nil
        state.changes += 1
      }
      signal.yield()
    }
  }

  static func prefix(_ resource: String) -> Key {
    Key(resource: resource, group: group, namespace: nil, name: "")
  }

  func stop() { subscription.stop() }

  func place(of info: RequestInfo, _ user: UserInfo) -> Place? {
    let compiled = current()
    guard let schema = compiled.classifier.schema(of: info, user),
      let level = compiled.levels[schema.level]
    else { return nil }
    return Place(
      schemaUID: schema.uid, levelUID: level.uid, queue: level.queue,
      flow: level.queue == nil ? "" : schema.flow(of: info, user))
  }

  private func current() -> Compiled {
    if let compiled = state.withLock({ $0.compiled }) { return compiled }
    let (levels, changes) = state.withLock { ($0.levels, $0.changes) }
    let made = compile(store.current(), keeping: levels)
    state.withLock { state in
      guard state.changes == changes else { return }
      state.compiled = made
      state.levels = made.levels
    }
    return made
  }

  private func compile(_ reader: any KeyspaceReader, keeping old: [String: Level]) -> Compiled {
    func objects(_ resource: String) -> [JSONValue] {
      reader.entries(prefix: Self.prefix(resource)).compactMap { try? JSONValue(parsing: $0.value) }
    }
    // Those that every cluster has hold also before they are written.
    func withMandatory(_ objects: [JSONValue], _ kind: String) -> [JSONValue] {
      let names = Set(objects.map(\.meta.name))
      return objects
        + FlowControlObjects.mandatory.filter {
          $0["kind"]?.stringValue == kind && !names.contains($0.meta.name)
        }
    }
    let levels = withMandatory(
      objects("prioritylevelconfigurations"), "PriorityLevelConfiguration")
    let shares = levels.reduce(0) { $0 + Self.shares(of: $1) }
    var compiled: [String: Level] = [:]
    for level in levels {
      let limits = Self.limits(of: level, shares: shares, places: places)
      if let known = old[level.meta.name], known.limits == limits, known.uid == level.meta.uid {
        compiled[level.meta.name] = known
      } else {
        compiled[level.meta.name] = Level(
          uid: level.meta.uid, limits: limits,
          queue: limits.map { RequestQueue(limits: $0, waitMilliseconds: waitMilliseconds) })
      }
    }
    return Compiled(
      classifier: FlowClassifier(
        schemas: withMandatory(objects("flowschemas"), "FlowSchema"), levels: Set(compiled.keys)),
      levels: compiled)
  }

  private static func shares(of level: JSONValue) -> Int64 {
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
    let levels = state.withLock { $0.levels }.sorted { $0.key < $1.key }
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
