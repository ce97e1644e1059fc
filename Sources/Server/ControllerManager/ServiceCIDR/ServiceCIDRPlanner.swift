import JSONDocument
import KubernetesClient
import KubernetesCore

/// What becomes of a range of Services' addresses (KEP-1880). Pure.
struct ServiceCIDRPlanner {
  static let finalizer = "networking.k8s.io/service-cidr-finalizer"
  /// For so long after its deletion a range is kept: an API server that has not heard of it may
  /// still give an address of it to a Service. Upstream's deletionGracePeriod.
  static let graceMilliseconds: Int64 = 10_000

  enum Step: Equatable {
    /// It may be used: it gets its finalizer and says that it is ready.
    case serve
    /// It is to go, but Services have addresses that no other range holds.
    case block
    case wait(milliseconds: Int64)
    case release
  }

  /// All there are, the one in question among them.
  let ranges: [JSONValue]
  /// The names of the IPAddresses that Services hold.
  let addresses: [String]
  let now: Timestamp

  static func prefixes(of range: JSONValue) -> [IPRange] {
    (range.at("spec", "cidrs")?.arrayValue ?? []).compactMap { IPRange($0.stringValue ?? "") }
  }

  func step(for range: JSONValue) -> Step {
    guard let time = range.meta.deletionTimestamp else { return .serve }
    let others = ranges.filter { $0.meta.name != range.meta.name }.flatMap(Self.prefixes)
    // What a wider range holds too stays in a range.
    let alone = Self.prefixes(of: range).filter { prefix in
      !others.contains { $0.contains(prefix) }
    }
    let isNeeded = addresses.contains { name in
      guard let address = IPAddress(name) else { return false }
      return alone.contains { $0.contains(address) } && !others.contains { $0.contains(address) }
    }
    if isNeeded { return .block }
    let age = now.milliseconds(since: time)
    return age < Self.graceMilliseconds
      ? .wait(milliseconds: Self.graceMilliseconds - age) : .release
  }

  /// The status that says whether the range is ready.
  func status(of range: JSONValue, isReady: Bool) -> JSONValue {
    var status = range["status"] ?? [:]
    var conditions = status["conditions"]?.arrayValue ?? []
    let condition: JSONValue =
      isReady
      ? [
        "type": "Ready", "status": "True", "reason": "",
        "message": "Kubernetes Service CIDR is ready",
      ]
      : [
        "type": "Ready", "status": "False", "reason": "Terminating",
        "message": .string(
          "There are still IPAddresses referencing the ServiceCIDR, please remove them or create a "
            + "new ServiceCIDR"),
      ]
    Conditions.set(condition, in: &conditions, now: now.rfc3339())
    status["conditions"] = .array(conditions)
    return status
  }
}
