import Keyspace
import KubernetesCore

/// The IP families of a cluster, which are fixed when it is bootstrapped. Pure.
///
/// They are recorded under a key of their own because clients can edit the ServiceCIDRs, and no API
/// request may keep a server from starting. An IPv4 cluster has no record.
struct ClusterFamilies: Sendable {
  static let key: Key = Key("allocations/families")
  /// The keys of which a bootstrapped cluster has at least one.
  private static let bootstrapped: [Key] = [
    Key(resource: "servicecidrs", group: "networking.k8s.io", namespace: "", name: "kubernetes"),
    Key(resource: "services", group: "", namespace: "default", name: "kubernetes"),
  ]

  /// The service ranges of this server.
  let ranges: IPRanges

  /// The value of the record: the families in order, such as `IPv6,IPv4`.
  var text: String { ranges.families.map(\.rawValue).joined(separator: ",") }

  /// Returns whether the store is new and must get a record.
  func needsRecord(in state: any KeyspaceReader) -> Bool {
    ranges.families != [.ipv4] && Self.stored(in: state) == nil
  }

  /// Throws if the stored cluster has other families, or has them in another order.
  func check(against state: any KeyspaceReader) throws(APIServerError) {
    guard let stored = Self.stored(in: state), stored != text else { return }
    throw .configuration(
      "the stored cluster has the IP families \(stored), but the service range \(ranges) has "
        + "\(text); the families of a cluster cannot be changed: restore the previous service "
        + "range, or create a new cluster")
  }

  /// Returns nil for a store that has not been bootstrapped.
  private static func stored(in state: any KeyspaceReader) -> String? {
    if let entry = state.get(key) { return String(decoding: entry.value, as: UTF8.self) }
    return bootstrapped.contains { state.get($0) != nil } ? IPFamily.ipv4.rawValue : nil
  }
}
