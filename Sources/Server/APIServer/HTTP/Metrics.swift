import MetricFamilies
import NIOHTTP1
import Synchronization

/// What the API server counts; names and labels are kube-apiserver's, where it has them.
final class Metrics: Sendable {
  private struct Label: Hashable, Comparable {
    var verb: String
    var group = ""
    var version = ""
    var resource = ""
    var subresource = ""
    var scope = ""
    var code = 0

    private var text: String {
      "\(resource) \(subresource) \(verb) \(code) \(group) \(version) \(scope)"
    }

    static func < (left: Label, right: Label) -> Bool { left.text < right.text }

    /// Without the code.
    var prometheus: KeyValuePairs<String, String> {
      [
        "component": "apiserver", "group": group, "resource": resource, "scope": scope,
        "subresource": subresource, "verb": verb, "version": version,
      ]
    }
  }

  private struct State {
    var requests: [Label: Int] = [:]
    /// Without the code.
    var durations: [Label: LatencyHistogram] = [:]
    /// Those that are open.
    var watches: [Label: Int] = [:]
    var watchesStarted = 0
    /// Counts the requests whose label was not in `requests`.
    var misses: Int = 0
    weak var routes: RouteTable?
  }

  /// A bound on label combinations, since resources come from paths.
  private static let maximumLabels = 4096
  private static let missesPerPruning: Int = 256
  private let state = Mutex(State())

  /// - Parameters:
  ///   - duration: until the answer began.
  ///   - isNamed: whether to say which resource it was. One that is not there may be called anything.
  func count(_ request: APIRequest, code: Int, duration: Duration, isNamed: Bool) {
    let info = request.info
    var label = Self.label(info, code, isApply: request.isApply, isNamed: isNamed)
    let (seconds, attoseconds) = duration.components
    let nanoseconds =
      UInt64(clamping: seconds) &* 1_000_000_000 &+ UInt64(clamping: attoseconds / 1_000_000_000)
    let isTimed = !info.isLongRunning
    let isPruningDue = state.withLock { state in
      var isPruningDue = false
      if let index = state.requests.index(forKey: label) {
        state.requests.values[index] += 1
      } else {
        state.misses += 1
        isPruningDue = state.misses.isMultiple(of: Self.missesPerPruning)
        if state.requests.count >= Self.maximumLabels { label = Label(verb: "other", code: code) }
        state.requests[label, default: 0] += 1
      }
      guard isTimed else { return isPruningDue }
      label.code = 0
      state.durations[
        label, default: LatencyHistogram(bounds: LatencyHistogram.requestBounds)
      ].record(nanoseconds: nanoseconds)
      return isPruningDue
    }
    if isPruningDue { dropUnroutedSeries() }
  }

  private static func label(
    _ info: RequestInfo, _ code: Int, isApply: Bool, isNamed: Bool = true
  ) -> Label {
    let verb =
      switch info.verb {
      case _ where info.isConnect: "CONNECT"
      case _ where isApply: "APPLY"
      case "create": "POST"
      case "update": "PUT"
      case "get", "list", "watch", "patch", "delete", "deletecollection", "post", "put", "head",
        "options":
        info.verb.uppercased()
      default: "other"
      }
    guard info.isResource, isNamed else { return Label(verb: verb, code: code) }
    let isOfOne = !info.name.isEmpty || info.verb == "create"
    return Label(
      verb: verb, group: info.group, version: info.version, resource: info.resource,
      subresource: info.subresource,
      scope: isOfOne ? "resource" : info.namespace.isEmpty ? "cluster" : "namespace", code: code)
  }

  func watchStarted(_ info: RequestInfo) {
    let label = Self.label(info, 0, isApply: false)
    state.withLock { state in
      state.watches[label, default: 0] += 1
      state.watchesStarted += 1
    }
  }

  func watchEnded(_ info: RequestInfo) {
    let label = Self.label(info, 0, isApply: false)
    state.withLock { state in
      let others = (state.watches[label] ?? 0) - 1
      state.watches[label] = others > 0 ? others : nil
    }
  }

  /// Drops the series of resources that leave `routes`, at each scrape and as new series arrive.
  func follow(_ routes: RouteTable) { state.withLock { $0.routes = routes } }

  private func dropUnroutedSeries() {
    let (labels, routes) = state.withLock { (Array($0.requests.keys), $0.routes) }
    let unrouted = labels.filter { label in
      var info = RequestInfo()
      (info.group, info.version, info.resource) = (label.group, label.version, label.resource)
      info.isResource = true
      return !label.resource.isEmpty && routes?.hasRoute(for: info) == false
    }
    state.withLock { state in
      for var label in unrouted {
        state.requests[label] = nil
        label.code = 0
        state.durations[label] = nil
      }
    }
  }

  func families(limiter: RequestLimiter) -> [MetricFamily] {
    dropUnroutedSeries()
    let snapshot = state.withLock { $0 }
    var requests = MetricFamily(
      "apiserver_request_total", .counter,
      "Completed requests, by verb, resource and HTTP status.")
    for (label, count) in snapshot.requests.sorted(by: { $0.key < $1.key }) {
      requests.add(
        count,
        [
          "code": "\(label.code)", "component": "apiserver", "group": label.group,
          "resource": label.resource, "scope": label.scope, "subresource": label.subresource,
          "verb": label.verb, "version": label.version,
        ])
    }
    var durations = MetricFamily(
      "apiserver_request_duration_seconds", .histogram,
      "Time to the start of the response, by verb and resource; excludes watches.")
    // Upstream leaves out what webhooks and priority levels take of it.
    var indicators = MetricFamily(
      "apiserver_request_sli_duration_seconds", .histogram,
      "Request latency for service level indicators; excludes watches.")
    for (label, histogram) in snapshot.durations.sorted(by: { $0.key < $1.key }) {
      durations.add(histogram, label.prometheus)
      indicators.add(histogram, label.prometheus)
    }
    let current = limiter.current
    var inFlight = MetricFamily(
      "apiserver_current_inflight_requests", .gauge, "Requests in flight.")
    inFlight.add(current.readOnly, ["request_kind": "readOnly"])
    inFlight.add(current.mutating, ["request_kind": "mutating"])
    var watches = MetricFamily(
      "apiserver_longrunning_requests", .gauge, "Open watches.")
    if snapshot.watches.isEmpty { watches.add(0, ["verb": "WATCH"]) }
    for (label, count) in snapshot.watches.sorted(by: { $0.key < $1.key }) {
      watches.add(count, label.prometheus)
    }
    return [
      requests, durations, indicators, inFlight, watches,
      MetricFamily(
        "taffrail_watches_started_total", .counter, "Watches started.",
        value: snapshot.watchesStarted),
    ]
  }
}
