import ClusterConfiguration
import ComponentHealth
import JSONDocument
import Keyspace
import KubernetesCore

/// Finds the failed components that the Nodes' conditions report. It reads only changed and
/// failed Nodes.
struct NodeFailures {
  /// Bounds the status and the metric when one cause hits every node.
  private static let maximumCount: Int = 100
  private static let prefix: Key = Key(resource: "nodes", group: "", namespace: "", name: "")
  private static let path: [[UInt8]] = [Array("status".utf8), Array("conditions".utf8)]

  private var cache: [Key: (revision: Revision, values: [HealthValue])] = [:]

  /// Returns the failures in the order of the Nodes' names.
  mutating func scan(_ state: any KeyspaceReader) -> [HealthValue] {
    let earlier = exchange(&cache, with: [:])
    var found: [HealthValue] = []
    for entry in state.entries(prefix: Self.prefix) {
      let cached = earlier[entry.key].flatMap { $0.revision == entry.modRevision ? $0.values : nil }
      // A failure also ends without a write, when its reporter stays silent.
      let values = cached?.isEmpty == true ? [] : Self.values(of: entry)
      cache[entry.key] = (entry.modRevision, values)
      found += values.prefix(Self.maximumCount - found.count)
    }
    return found
  }

  private static func values(of entry: Entry) -> [HealthValue] {
    guard let range = JSONScan.range(of: path, in: entry.value),
      let conditions = (try? JSONValue(parsing: entry.value[range]))?.arrayValue
    else { return [] }
    let node = String(decoding: entry.key.bytes.dropFirst(prefix.bytes.count), as: UTF8.self)
    var seen: Set<String> = []
    return conditions.map { CoreV1.NodeCondition($0) }.withLiveReporter(at: .now).compactMap {
      condition in
      guard let component = condition.failedComponent, seen.insert(component).inserted else {
        return nil
      }
      return HealthValue(
        component, ComponentFailure(cause: condition.message),
        since: condition.json["lastTransitionTime"]?.stringValue ?? "", node: node)
    }
  }
}

extension CoreV1.NodeCondition {
  /// The component that a condition such as `PodRoutesUnavailable` reports as failed.
  fileprivate var failedComponent: String? {
    let component = String(type.dropLast("Unavailable".count))
    return status == "True" && type == component + "Unavailable" && reason == component + "Failed"
      ? component : nil
  }
}
