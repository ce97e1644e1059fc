import JSONDocument
import KubernetesClient
import KubernetesCore

/// When pods have to leave devices that were tainted. Pure.
enum DeviceTaintPlanner {
  /// - Parameters:
  ///   - claim: a claim with its devices.
  ///   - device: what is offered under the driver, pool and name that a result of the allocation gives.
  /// - Returns: nil: they may stay.
  static func deadline(
    of claim: JSONValue, now: Timestamp, device: (_ result: JSONValue) -> JSONValue?
  ) -> Timestamp? {
    var deadline: Timestamp?
    for result in claim.at("status", "allocation", "devices", "results")?.arrayValue ?? [] {
      let tolerations = result["tolerations"]?.arrayValue ?? []
      for taint in device(result)?["taints"]?.arrayValue ?? [] where taint["effect"] == "NoExecute"
      {
        let added = taint["timeAdded"]?.stringValue.flatMap { Timestamp(parsing: $0) } ?? now
        let matching = tolerations.filter { Toleration.tolerates($0, taint: taint) }
        let seconds = matching.compactMap { $0["tolerationSeconds"]?.intValue }.min()
        // Who tolerates it without an end stays.
        guard matching.isEmpty || seconds != nil else { continue }
        let end = added.adding(seconds: max(0, seconds ?? 0))
        deadline = deadline.map { min($0, end) } ?? end
      }
    }
    return deadline
  }

  /// The devices of a slice, as an index has them: those that a claim has are found by their pools.
  static func pools(of object: JSONValue) -> [String] {
    if let spec = object["spec"], let pool = spec.at("pool", "name") {
      return [name(spec["driver"], pool)]
    }
    let results = object.at("status", "allocation", "devices", "results")?.arrayValue ?? []
    return Array(Set(results.map { name($0["driver"], $0["pool"]) }))
  }

  static func name(_ driver: JSONValue?, _ pool: JSONValue?) -> String {
    "\(driver?.stringValue ?? "")/\(pool?.stringValue ?? "")"
  }

  /// A device among the slices of its pool, of which the newest generation counts.
  static func device(_ result: JSONValue, in slices: [JSONValue]) -> JSONValue? {
    func generation(_ slice: JSONValue) -> Int64 {
      slice.at("spec", "pool", "generation")?.intValue ?? 0
    }
    let newest = slices.map(generation).max()
    return slices.lazy.filter { generation($0) == newest }
      .flatMap { $0.at("spec", "devices")?.arrayValue ?? [] }
      .first { $0["name"] == result["device"] }
  }

  static func evicts(_ slice: JSONValue?) -> Bool {
    (slice?.at("spec", "devices")?.arrayValue ?? []).contains { device in
      device["taints"]?.arrayValue?.contains { $0["effect"] == "NoExecute" } ?? false
    }
  }
}
