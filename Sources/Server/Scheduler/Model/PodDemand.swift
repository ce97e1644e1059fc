import JSONDocument
import KubernetesCore

/// What a pod takes of a node. Pure.
enum PodDemand {
  static func total(of pod: JSONValue) -> [String: Quantity] {
    PodResources.total(of: pod, .requests)
  }

  /// The pod as it is while it is given another size: until its node has done that, each container has
  /// the larger amount.
  static func held(by pod: JSONValue) -> JSONValue {
    var held = pod
    let isInfeasible = (pod.at("status", "conditions")?.arrayValue ?? []).contains {
      $0["type"] == "PodResizePending" && $0["reason"] == "Infeasible"
    }
    for (list, statuses) in [
      ("containers", "containerStatuses"), ("initContainers", "initContainerStatuses"),
    ] {
      for status in pod.at("status", statuses)?.arrayValue ?? [] {
        guard status["allocatedResources"] != nil || status["resources"] != nil else { continue }
        let given = [status["allocatedResources"], status.at("resources", "requests")]
          .compactMap { $0 }.map(PodResources.amounts)
        let containers = held.at("spec", list)?.arrayValue ?? []
        guard !given.isEmpty,
          let position = containers.firstIndex(where: { $0["name"] == status["name"] })
        else { continue }
        let wanted = PodResources.amounts(containers[position].at("resources", "requests"))
        guard given.contains(where: { $0 != wanted }) else { continue }
        let amounts = (isInfeasible ? given : [wanted] + given).reduce(into: [:]) {
          $0.merge($1) { max($0, $1) }
        }
        var changed = containers
        changed[position].set(
          JSONValue(strings: amounts.mapValues(\.description)), at: "resources", "requests")
        held.set(.array(changed), at: "spec", list)
      }
    }
    // Pod-level requests are resized in the same way.
    if let wanted = pod.at("spec", "resources", "requests").map(PodResources.amounts) {
      let given = [pod.at("status", "allocatedResources"), pod.at("status", "resources", "requests")]
        .map(PodResources.amounts)
      let overhead = PodResources.amounts(pod.at("spec", "overhead"))
      for (name, amount) in wanted {
        // The status includes the overhead, which `total` adds again.
        guard let largest = given.compactMap({ $0[name] }).max() else { continue }
        let own = largest - (overhead[name] ?? .zero)
        guard own > amount || isInfeasible else { continue }
        held.set(.string(own.description), at: "spec", "resources", "requests", name)
      }
    }
    return held
  }

  /// CPU and memory with upstream's DefaultMilliCPURequest and DefaultMemoryRequest for each container that
  /// says nothing of them.
  static func forScore(_ pod: JSONValue) -> Resources {
    var resources = Resources()
    resources.milliCPU = total(pod, "cpu", unsaid: 100) { $0.milliValue }
    resources.memory = total(pod, "memory", unsaid: 200 << 20) { $0.value }
    return resources
  }

  private static func total(
    _ pod: JSONValue, _ name: String, unsaid: Int64, _ value: (Quantity) -> Int64
  ) -> Int64 {
    let spec = pod["spec"]
    func amount(_ list: JSONValue?) -> Int64? {
      list?[name].flatMap { Quantity(parsing: $0.stringValue ?? $0.text) }.map(value)
    }
    let overhead = amount(spec?["overhead"]) ?? 0
    if let whole = amount(spec?.at("resources", "requests")) {
      return Resources.sum(whole, overhead)
    }
    func request(_ container: JSONValue) -> Int64 {
      amount(container.at("resources", "requests")) ?? unsaid
    }
    var (sidecars, peak): (Int64, Int64) = (0, 0)
    for container in spec?["initContainers"]?.arrayValue ?? [] {
      let own = request(container)
      let together = Resources.sum(sidecars, own)
      if container["restartPolicy"] == "Always" { sidecars = together }
      peak = max(peak, together)
    }
    let lasting = (spec?["containers"]?.arrayValue ?? []).reduce(sidecars) {
      Resources.sum($0, request($1))
    }
    return Resources.sum(max(lasting, peak), overhead)
  }
}
