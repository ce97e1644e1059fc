import JSONDocument
import KubernetesCore

/// Whether the rules in force are those that the cluster's objects ask for, and what whoever watches
/// over nodes, load balancers above all, is told of it. Pure.
struct ProxyHealth: Sendable {
  /// A change that has waited longer will not come into force by itself; upstream's figure.
  static let timeoutSeconds: Int64 = 60
  /// By this taint the cluster autoscaler says that the node will be gone soon.
  private static let removalTaint = "ToBeDeletedByClusterAutoscaler"

  private var updates: [IPFamily: Timestamp] = [:]
  private var waitingSince: [IPFamily: Timestamp] = [:]

  init() {}

  mutating func changed(_ family: IPFamily, at now: Timestamp) {
    waitingSince[family] = waitingSince[family] ?? now
  }

  mutating func updated(_ family: IPFamily, at now: Timestamp) {
    updates[family] = now
    waitingSince[family] = nil
  }

  /// Whether the rules of every family are current.
  func isHealthy(at now: Timestamp) -> Bool {
    IPFamily.allCases.allSatisfy { isHealthy($0, at: now) }
  }

  private func isHealthy(_ family: IPFamily, at now: Timestamp) -> Bool {
    // What has just begun has until then to write its first rules, too.
    waitingSince[family].map { $0.adding(seconds: Self.timeoutSeconds) > now } ?? true
  }

  /// - Parameter node: as the API has it; nil: the question is not whether it takes more traffic.
  func answer(node: NodeState?, at now: Timestamp) -> HealthAnswer {
    let isHealthy = isHealthy(at: now)
    let isGood = isHealthy && node != .leaving
    var status: JSONValue = [:]
    for family in IPFamily.allCases {
      guard let time = updates[family] else { continue }
      status[family.rawValue] = [
        "lastUpdated": .string(time.rfc3339Micro()),
        "healthy": .bool(self.isHealthy(family, at: now)),
      ]
    }
    let updatedAt = updates.values.max()
    var body: JSONValue = [
      // Who is healthy is up to date, however long ago something changed.
      "lastUpdated": .string((isGood ? now : updatedAt ?? now).rfc3339Micro()),
      "currentTime": .string(now.rfc3339Micro()),
    ]
    if let node { body["nodeEligible"] = .bool(node == .staying) }
    body["healthy"] = .bool(isHealthy)
    if updatedAt != nil { body["status"] = status }
    return HealthAnswer(isGood: isGood, body: body.text)
  }

  enum NodeState: Sendable, Hashable {
    case staying
    /// Load balancers should send it no new clients.
    case leaving

    /// - Parameter node: nil: it is gone.
    init(_ node: JSONValue?) {
      let taints = node?.at("spec", "taints")?.arrayValue ?? []
      let isStaying =
        node != nil && node?.at("metadata", "deletionTimestamp") == nil
        && !taints.contains { $0["key"]?.stringValue == ProxyHealth.removalTaint }
      self = isStaying ? .staying : .leaving
    }
  }
}

/// What a health port answers.
struct HealthAnswer: Sendable, Hashable {
  /// 200 or 503.
  var isGood: Bool
  var body: String
  /// Whether the body is plain text, and not JSON.
  var isText = false
  /// How large a share of its clients a load balancer may send here.
  var weight: Int?
}

extension ServiceTable.HealthCheck {
  func answer(isProxyHealthy: Bool) -> HealthAnswer {
    // Upstream's spaces and tabs, too: some balancers look for pieces of text.
    let body = """
      {
      \t"service": {
      \t\t"namespace": "\(namespace)",
      \t\t"name": "\(service)"
      \t},
      \t"localEndpoints": \(localEndpoints),
      \t"serviceProxyHealthy": \(isProxyHealthy)\(isForwarded ? "" : ",\n\t\"forwarded\": false")
      }
      """
    return HealthAnswer(
      isGood: localEndpoints > 0 && isProxyHealthy && isForwarded, body: body,
      weight: isForwarded ? localEndpoints : 0)
  }
}
