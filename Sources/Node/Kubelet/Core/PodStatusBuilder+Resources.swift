import JSONDocument
import KubernetesCore

extension PodStatusBuilder {
  /// Says what the pod was given, and what it is held to, as a whole (KEP-5419).
  func describeResources(_ phase: PodPhase, _ status: inout JSONValue) {
    // Nothing holds a pod that has ended any more: what was said last stays.
    if phase.isFinal, status["resources"] != nil { return }
    let requests = PodResources.total(of: pod.view.json, .requests)
    status["allocatedResources"] = Self.list(requests)
    var resources: JSONValue = [:]
    if phase == .running, let bounds {
      let held = held(to: bounds, requests)
      resources["requests"] = Self.list(held.requests)
      resources["limits"] = Self.list(held.limits)
    } else {
      resources["requests"] = Self.list(requests)
      resources["limits"] = Self.list(PodResources.total(of: pod.view.json, .limits))
    }
    status["resources"] = resources
  }

  /// What the kernel can't tell apart from nothing, its least amounts of processor time, is said only
  /// where the pod asks for it as a whole.
  private func held(to bounds: ContainerResources, _ total: [String: Quantity])
    -> (requests: [String: Quantity], limits: [String: Quantity])
  {
    let own = pod.view.json.at("spec", "resources")
    var requests = PodResources.amounts(own?["requests"])
    var limits = PodResources.amounts(own?["limits"])
    func set(_ amount: Quantity?, in list: inout [String: Quantity], ifOver least: Int64) {
      let isTold = [amount, list["cpu"]].contains { ($0?.milliValue ?? 0) > least }
      if isTold, let amount { list["cpu"] = amount }
    }
    let isAsked = bounds.cpuShares == ContainerResources(pod).cpuShares
    set(
      isAsked ? total["cpu"] : Quantity(milliValue: bounds.cpuMilli), in: &requests,
      ifOver: 2)
    if requests["memory"] == nil { requests["memory"] = total["memory"] }
    if bounds.cpuLimitMilli > 0 {
      set(Quantity(milliValue: bounds.cpuLimitMilli), in: &limits, ifOver: 10)
    }
    if bounds.memoryLimitBytes > 0 {
      limits["memory"] = Quantity(bounds.memoryLimitBytes, format: .binary)
    }
    return (requests, limits)
  }

  private static func list(_ amounts: [String: Quantity]) -> JSONValue? {
    if amounts.isEmpty { return nil }
    return .object(
      JSONObject(
        amounts.sorted { $0.key < $1.key }.map { ($0.key, .string($0.value.description)) }))
  }
}
