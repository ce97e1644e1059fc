import ContainerRuntime
import MetricFamilies
import Synchronization

/// Latencies and counts of the kubelet's operations, with upstream's names, labels and buckets.
final class KubeletMetrics: Sendable {
  /// Associated values become labels, so they must come from small, fixed sets.
  enum Operation: Sendable, Hashable {
    /// From first seeing a pod until it runs.
    case podStart
    /// `type` is `create`, `update`, `sync` or `kill`.
    case podSync(type: String)
    case relist
    /// The time between the starts of two relists.
    case relistInterval
    /// `type` is `create`, `update` or `destroy`.
    case cgroup(type: String)
    /// `operation` is upstream's name, such as `volume_mount`.
    case volume(plugin: String, operation: String, succeeded: Bool)
    /// `method` is the CRI method, such as `RunPodSandbox`.
    case runtime(method: String, succeeded: Bool)
  }

  private struct State {
    /// Failed runtime calls are included under `succeeded: true`: the histogram has no such label.
    var durations: [Operation: LatencyHistogram] = [:]
    var runtimeErrors: [String: Int] = [:]
    var evictions: [String: Int] = [:]
    var lifecycle: [LifecycleCount: Int] = [.podStart: 0, .podStartError: 0]
  }

  /// Beyond this many series, a new exit code or reason is counted as `Other`.
  static let maximumLifecycleSeries: Int = 1_000

  private let state: Mutex<State> = Mutex(State())

  func record(_ operation: Operation, duration: Duration) {
    let nanoseconds = UInt64(min(max(duration / .nanoseconds(1), 0), 1e18))
    state.withLock { state in
      var key = operation
      if case .runtime(let method, false) = operation {
        state.runtimeErrors[method, default: 0] += 1
        key = .runtime(method: method, succeeded: true)
      }
      state.durations[key, default: LatencyHistogram(bounds: key.buckets)]
        .record(nanoseconds: nanoseconds)
    }
  }

  /// - Parameter signal: an eviction signal, such as `memory.available`.
  func countEviction(signal: String) {
    state.withLock { $0.evictions[signal, default: 0] += 1 }
  }

  func count(_ event: LifecycleCount) {
    state.withLock { state in
      let isFull = state.lifecycle.count >= Self.maximumLifecycleSeries
      let key = isFull && state.lifecycle[event] == nil ? event.generalized : event
      state.lifecycle[key, default: 0] += 1
    }
  }

  /// Records the calls of a `ContainerRuntimeClient`.
  var runtimeObserver: ContainerRuntimeClient.Observer {
    { self.record(.runtime(method: $0, succeeded: $2), duration: $1) }
  }

  var families: [MetricFamily] {
    let state = state.withLock { $0 }
    var histograms: [String: MetricFamily] = [:]
    var calls = MetricFamily("kubelet_runtime_operations_total", .counter, "Runtime calls.")
    var errors = MetricFamily(
      "kubelet_runtime_operations_errors_total", .counter, "Runtime calls that failed.")
    let durations = state.durations.map { (order: "\($0.key)", operation: $0.key, value: $0.value) }
    for (_, operation, histogram) in durations.sorted(by: { $0.order < $1.order }) {
      let (name, help) = operation.family
      histograms[name, default: MetricFamily(name, .histogram, help)]
        .add(histogram, operation.labels)
      guard case .runtime(let method, _) = operation else { continue }
      calls.add(histogram.count, operation.labels)
      errors.add(state.runtimeErrors[method] ?? 0, operation.labels)
    }
    var evictions = MetricFamily("kubelet_evictions", .counter, "Pod evictions by signal.")
    for (signal, count) in state.evictions.sorted(by: { $0.key < $1.key }) {
      evictions.add(count, ["eviction_signal": signal])
    }
    var counters: [String: MetricFamily] = [:]
    let events = state.lifecycle.map { (order: "\($0.key.labels)", event: $0.key, count: $0.value) }
    for (_, event, count) in events.sorted(by: { $0.order < $1.order }) {
      let (name, help) = event.family
      counters[name, default: MetricFamily(name, .counter, help)].add(count, event.labels)
    }
    let all = Array(histograms.values) + counters.values + [calls, errors, evictions]
    return all.sorted { $0.name < $1.name }
  }
}

extension KubeletMetrics.Operation {
  fileprivate var family: (name: String, help: String) {
    switch self {
    case .podStart: ("kubelet_pod_start_duration_seconds", "Time until a new pod runs.")
    case .podSync: ("kubelet_pod_worker_duration_seconds", "Time to sync one pod.")
    case .relist: ("kubelet_pleg_relist_duration_seconds", "Time to relist the containers.")
    case .relistInterval: ("kubelet_pleg_relist_interval_seconds", "Time between relists.")
    case .cgroup: ("kubelet_cgroup_manager_duration_seconds", "Latency of cgroup operations.")
    case .volume: ("storage_operation_duration_seconds", "Latency of volume operations.")
    case .runtime: ("kubelet_runtime_operations_duration_seconds", "Latency of runtime calls.")
    }
  }

  fileprivate var labels: KeyValuePairs<String, String> {
    switch self {
    case .podStart, .relist, .relistInterval: [:]
    case .podSync(let type), .cgroup(let type): ["operation_type": type]
    case .volume(let plugin, let operation, let succeeded):
      [
        "migrated": "false", "operation_name": operation,
        "status": succeeded ? "success" : "fail-unknown", "volume_plugin": plugin,
      ]
    case .runtime(let method, _): ["operation_type": Self.operationType(ofMethod: method)]
    }
  }

  /// Upper bounds in seconds.
  fileprivate var buckets: [Double] {
    switch self {
    case .podStart:
      [0.5, 1, 2, 3, 4, 5, 6, 8, 10, 20, 30, 45, 60]
        + [120, 180, 240, 300, 360, 480, 600, 900, 1200, 1800, 2700, 3600]
    case .podSync, .relist, .relistInterval, .cgroup:
      [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]
    case .volume: [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 15, 25, 50, 120, 300, 600]
    case .runtime: Array(sequence(first: 0.005) { $0 * 2.5 }.prefix(14))
    }
  }

  /// Upstream's label is the method in snake case, with `podsandbox` as one word and one exception.
  private static func operationType(ofMethod method: String) -> String {
    if method == "UpdateContainerResources" { return "update_container" }
    return method.replacing("PodSandbox", with: "Podsandbox").reduce(into: "") { name, letter in
      if letter.isUppercase, !name.isEmpty { name += "_" }
      name += letter.lowercased()
    }
  }
}
