import JSONDocument
import KubernetesCore

/// Processor time and memory as the kernel counts them, of a container or of a whole pod.
///
/// Shares and quota follow from requests and limits as upstream has it: 1024 shares a core, a
/// period of 100 ms, and the kernel's minima.
struct ContainerResources: Sendable, Hashable {
  static let cpuPeriodMicroseconds: Int64 = 100_000

  /// From 2 to 262,144.
  var cpuShares: Int64
  /// In each period; 0: no limit.
  var cpuQuotaMicroseconds: Int64
  /// 0: no limit.
  var memoryLimitBytes: Int64

  init(cpuShares: Int64, cpuQuotaMicroseconds: Int64 = 0, memoryLimitBytes: Int64 = 0) {
    self.cpuShares = cpuShares
    self.cpuQuotaMicroseconds = cpuQuotaMicroseconds
    self.memoryLimitBytes = memoryLimitBytes
  }

  private init(requests: [String: Quantity], limits: [String: Quantity]) {
    func milli(_ quantity: Quantity?) -> Int64 { min(max(quantity?.milliValue ?? 0, 0), 1 << 30) }
    let limit = milli(limits["cpu"])
    cpuShares = min(max(milli(requests["cpu"] ?? limits["cpu"]) * 1024 / 1000, 2), 262_144)
    cpuQuotaMicroseconds = limit == 0 ? 0 : max(limit * 100, 1000)
    memoryLimitBytes = max(limits["memory"]?.value ?? 0, 0)
  }

  /// - Parameter resources: of a container: requests and limits.
  init(_ resources: JSONValue?) {
    self.init(
      requests: PodResources.amounts(resources?["requests"]),
      limits: PodResources.amounts(resources?["limits"]))
  }

  /// Where a container has no limit of its own it is held to that of the pod, so that it can tell
  /// from its cgroup what there is for it.
  init(_ container: PodSpecification.Container) {
    let resources = container.json["resources"]
    var limits = PodResources.amounts(resources?["limits"])
    for (name, amount) in PodResources.amounts(container.podLimits)
    where limits[name]?.isZero ?? true {
      limits[name] = amount
    }
    self.init(requests: PodResources.amounts(resources?["requests"]), limits: limits)
  }

  /// Of a whole pod, which is bounded only if each of its containers is.
  init(_ pod: PodSpecification) {
    var limits = PodResources.total(of: pod.view.json, .limits)
    for name in ["cpu", "memory"] {
      let isBounded =
        pod.view.spec.resources.limits[name]?.isZero == false
        || (pod.initContainers + pod.containers).allSatisfy {
          $0.view.resources.limits[name]?.isZero == false
        }
      if !isBounded { limits[name] = nil }
    }
    var requests = PodResources.total(of: pod.view.json, .requests)
    if requests["cpu"] == nil { requests["cpu"] = .zero }
    self.init(requests: requests, limits: limits)
  }

  /// Sums a pod's resources without its overhead, for runtimes that size a virtual machine.
  init(sandboxOf pod: CoreV1.Pod) {
    var json = pod.json
    json.set(nil, at: "spec", "overhead")
    self.init(
      requests: PodResources.total(of: json, .requests),
      limits: PodResources.total(of: json, .limits))
  }

  /// Returns nil for a pod without overhead.
  init?(overheadOf pod: CoreV1.Pod) {
    let overhead = PodResources.amounts(pod.spec.json["overhead"])
    guard !overhead.isEmpty else { return nil }
    self.init(requests: overhead, limits: overhead)
  }

  /// The thousandths of a processor that the shares stand for.
  var cpuMilli: Int64 { (cpuShares * 1000 + 1023) / 1024 }

  /// The thousandths of a processor that the quota stands for; 0: no limit.
  var cpuLimitMilli: Int64 { cpuQuotaMicroseconds * 1000 / Self.cpuPeriodMicroseconds }

  /// The container's `resources` with what it is held to in place of what it was given, where
  /// they differ. What comes to the same keeps its text: 1m and 2m both are two shares.
  func described(given: JSONValue) -> JSONValue {
    let wanted = ContainerResources(given)
    var result = given
    if wanted.cpuShares != cpuShares, given["requests"] != nil {
      result.set(.string(Quantity(milliValue: cpuMilli).description), at: "requests", "cpu")
    }
    guard given["limits"] != nil else { return result }
    if wanted.cpuQuotaMicroseconds != cpuQuotaMicroseconds {
      let text = Quantity(milliValue: cpuLimitMilli).description
      result.set(cpuLimitMilli == 0 ? nil : .string(text), at: "limits", "cpu")
    }
    if wanted.memoryLimitBytes != memoryLimitBytes {
      let text = Quantity(memoryLimitBytes, format: .binary).description
      result.set(memoryLimitBytes == 0 ? nil : .string(text), at: "limits", "memory")
    }
    return result
  }
}
