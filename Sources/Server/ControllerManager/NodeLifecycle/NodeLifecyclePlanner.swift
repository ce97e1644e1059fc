import JSONDocument
import KubernetesClient
import KubernetesCore

/// Watches heartbeats and decides what becomes of silent nodes and their pods. Pure: `now` is in
/// milliseconds of a local monotonic clock, so that nodes' clocks need not be right.
struct NodeLifecyclePlanner {
  private struct Health {
    var renewTime: String
    var heartbeat: String
    var changedAt: Int64
    /// Of the newest Lease seen, which may be newer than the informer's.
    var leaseRevision: UInt64
  }

  private var lateHeartbeats: LateHeartbeats
  private var health: [String: Health] = [:]
  private var zones = ZoneHealth()
  private var pacer: EvictionPacer = EvictionPacer()
  /// When taints were first seen that do not say since when they are there, by node.
  private var noticed: [String: [JSONValue: String]] = [:]

  /// Whether an imported Node without a Lease is silent at once. Its status is the old kubelet's.
  var distrustsImportedStatus: Bool = true
  /// False in a fork, where a taint that comes late would count as the effect of a change.
  var pacesEvictions: Bool = true

  init(gracePeriodMilliseconds: Int64) {
    lateHeartbeats = LateHeartbeats(gracePeriodMilliseconds: gracePeriodMilliseconds)
  }

  /// Whether the node has been silent for too long. A node that is seen for the first time has just
  /// been heard of.
  mutating func isSilent(_ node: JSONValue, lease: JSONValue?, now: Int64) -> Bool {
    let isSilent =
      hasFallenSilent(node, lease: lease, now: now)
      || distrustsImportedStatus && lease == nil && CoreV1.Node(node).awaitsHost
    zones.set(node, isWorking: !isSilent && CoreV1.Node(node).isReady)
    return isSilent
  }

  /// As far as the nodes tell that `isSilent` was asked about.
  func disruption(of node: JSONValue) -> ZoneHealth.Disruption { zones.disruption(of: node) }

  private mutating func hasFallenSilent(_ node: JSONValue, lease: JSONValue?, now: Int64) -> Bool {
    let name = node.meta.name
    let known = health[name]
    var new = Health(
      renewTime: lease?.at("spec", "renewTime")?.stringValue ?? "",
      heartbeat: Conditions.find("Ready", in: node["status"])?["lastHeartbeatTime"]?.stringValue
        ?? "",
      changedAt: now, leaseRevision: lease.flatMap { UInt64($0.meta.resourceVersion) } ?? 0)
    // An older or missing Lease is not a heartbeat.
    if let known, new.leaseRevision < known.leaseRevision {
      (new.renewTime, new.leaseRevision) = (known.renewTime, known.leaseRevision)
    }
    guard let known, known.renewTime == new.renewTime, known.heartbeat == new.heartbeat else {
      if let known { lateHeartbeats.observe(name, gap: now &- known.changedAt, now: now) }
      health[name] = new
      return false
    }
    return now &- known.changedAt > lateHeartbeats.gracePeriod(nodes: health.count, now: now)
  }

  mutating func forget(_ name: String) {
    health[name] = nil
    lateHeartbeats.forget(name)
    noticed[name] = nil
    zones.forget(name)
  }

  /// The taints of a node, each with the time from which tolerations of it are counted: where it does
  /// not say so itself, that is when it was first seen.
  mutating func dated(_ taints: [JSONValue], of name: String, now: Timestamp) -> [JSONValue] {
    let known = noticed[name] ?? [:]
    var seen: [JSONValue: String] = [:]
    let dated = taints.map { taint -> JSONValue in
      guard taint["timeAdded"]?.stringValue == nil else { return taint }
      let time = known[taint] ?? now.rfc3339()
      seen[taint] = time
      var taint = taint
      taint["timeAdded"] = .string(time)
      return taint
    }
    noticed[name] = seen.isEmpty ? nil : seen
    return dated
  }

  /// The status of a silent node: what its kubelet said last holds no more. Nil: it says so.
  static func silentStatus(_ node: JSONValue, now: String) -> JSONValue? {
    let old = node.at("status", "conditions")?.arrayValue ?? []
    var conditions = old
    for type in ["Ready", "MemoryPressure", "DiskPressure", "PIDPressure"] {
      let position = conditions.firstIndex { $0["type"]?.stringValue == type }
      var condition =
        position.map { conditions[$0] } ?? [
          "type": .string(type), "lastHeartbeatTime": .string(node.meta.creationText),
        ]
      if condition["status"] == "Unknown" { continue }
      condition["status"] = "Unknown"
      condition["reason"] = position == nil ? "NodeStatusNeverUpdated" : "NodeStatusUnknown"
      condition["message"] =
        position == nil
        ? "Kubelet never posted node status." : "Kubelet stopped posting node status."
      condition["lastTransitionTime"] = .string(now)
      if let position { conditions[position] = condition } else { conditions.append(condition) }
    }
    if conditions == old { return nil }
    var status = node["status"] ?? [:]
    status["conditions"] = .array(conditions)
    return status
  }

  /// Labels that a node lacks under the names from before they were stable.
  static func missingLabels(_ node: JSONValue) -> [String: String] {
    var missing: [String: String] = [:]
    for name in ["os", "arch"] {
      let old = "beta.kubernetes.io/\(name)"
      let value = node.meta.label("kubernetes.io/\(name)")
      if value != node.meta.label(old) { missing[old] = value }
    }
    return missing
  }

  static let notReady = "node.kubernetes.io/not-ready"
  static let unreachable = "node.kubernetes.io/unreachable"
  static let unschedulable = "node.kubernetes.io/unschedulable"
  private static let pressures = [
    ("MemoryPressure", "node.kubernetes.io/memory-pressure"),
    ("DiskPressure", "node.kubernetes.io/disk-pressure"),
    ("PIDPressure", "node.kubernetes.io/pid-pressure"),
    ("NetworkUnavailable", "node.kubernetes.io/network-unavailable"),
  ]

  /// Returns whether a failed node is to lose its pods, and takes its zone's turn if it begins to.
  ///
  /// - Parameter now: Milliseconds of a monotonic clock.
  mutating func evicts(_ node: JSONValue, now: Int64) -> Bool {
    let (view, disruption) = (CoreV1.Node(node), self.disruption(of: node))
    guard !view.isReady, !view.awaitsHost, disruption != .full else { return false }
    let hasBegun = view.spec.taints.contains {
      $0.effect == "NoExecute" && [Self.notReady, Self.unreachable].contains($0.key)
    }
    if hasBegun { return true }
    guard pacesEvictions else { return disruption == .minor }
    return pacer.admits(node.meta.name, in: ZoneHealth.zone(node), disruption, now: now)
  }

  /// The taints that the node's conditions call for; nil: it has just these. Taints of others stay.
  static func taints(_ node: JSONValue, evicts: Bool = true, now: String) -> [JSONValue]? {
    let old = node.at("spec", "taints")?.arrayValue ?? []
    var wanted: [(key: String, effect: String)] = []
    let ready = CoreV1.Node(node).readyCondition?.status
    if ready != "True" {
      let key = ready == "Unknown" ? unreachable : notReady
      wanted.append((key, "NoSchedule"))
      if evicts, !CoreV1.Node(node).awaitsHost { wanted.append((key, "NoExecute")) }
    }
    for (condition, key) in pressures where Conditions.isTrue(condition, in: node["status"]) {
      wanted.append((key, "NoSchedule"))
    }
    if node.at("spec", "unschedulable")?.boolValue == true {
      wanted.append((unschedulable, "NoSchedule"))
    }
    let ours = Set([notReady, unreachable, unschedulable] + pressures.map(\.1))
    var taints = old.filter { taint in
      guard let key = taint["key"]?.stringValue, ours.contains(key) else { return true }
      return wanted.contains { $0.key == key && $0.effect == taint["effect"]?.stringValue }
    }
    for (key, effect) in wanted
    where !taints.contains(where: {
      $0["key"]?.stringValue == key && $0["effect"]?.stringValue == effect
    }) {
      taints.append(["key": .string(key), "effect": .string(effect), "timeAdded": .string(now)])
    }
    return taints == old ? nil : taints
  }

  enum Eviction: Equatable {
    case stays
    case now
    case later(milliseconds: Int64)

    /// Delays an eviction that is due, if `milliseconds` is positive.
    func postponed(byMilliseconds milliseconds: Int64) -> Eviction {
      self == .now && milliseconds > 0 ? .later(milliseconds: milliseconds) : self
    }
  }

  /// When a pod leaves a node with these taints: at once where it tolerates one of them not at all,
  /// else after the shortest toleration.
  static func eviction(of pod: JSONValue, taints: [JSONValue], now: Timestamp) -> Eviction {
    let evicting = taints.filter { $0["effect"] == "NoExecute" }
    if evicting.isEmpty || pod.meta.isBeingDeleted { return .stays }
    let tolerations = pod.at("spec", "tolerations")?.arrayValue ?? []
    var rest: Int64?
    for taint in evicting {
      let matching = tolerations.filter { Toleration.tolerates($0, taint: taint) }
      if matching.isEmpty { return .now }
      let added = taint["timeAdded"]?.stringValue.flatMap { Timestamp(parsing: $0) } ?? now
      // For a pod that came to a tainted node, from then on.
      let start = pod.at("status", "startTime")?.stringValue.flatMap { Timestamp(parsing: $0) }
      let since = max(added, start ?? added)
      for toleration in matching {
        guard let seconds = toleration["tolerationSeconds"]?.intValue else { continue }
        let deadline = Deadline(seconds: max(0, seconds), after: since)
        let left = deadline.remainingMilliseconds(at: now) ?? 0
        rest = min(rest ?? left, left)
      }
    }
    guard let rest else { return .stays }
    return rest <= 0 ? .now : .later(milliseconds: rest)
  }
}
