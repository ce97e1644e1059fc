import JSONDocument
import Keyspace
import KubernetesCore

/// Services' addresses: from which ranges they come, and the IPAddress objects that stand for them.
extension Registry {
  private static let addresses = GroupVersionResource(
    group: "networking.k8s.io", resource: "ipaddresses")

  /// Where the IPAddress of an address is kept.
  func addressObjectKey(_ address: String) -> Key {
    Key(resource: "ipaddresses", group: "networking.k8s.io", namespace: "", name: address)
  }

  /// The allocation that an IPAddress's key stands for; nil for the key of anything else.
  func addressObject(of key: Key) -> Key? {
    let prefix = "\(addressObjectKey(""))"
    let text = "\(key)"
    guard text.hasPrefix(prefix) else { return nil }
    return Allocations.address(String(text.dropFirst(prefix.count)))
  }

  /// An address in use is an IPAddress too, written together with what it belongs to.
  func addAddressObject(_ address: String, to plan: inout WritePlan) throws(APIStatus) {
    let info = try resource(Self.addresses)
    let family = IPAddress(address)?.family ?? .ipv4
    let object: JSONValue = [
      "kind": "IPAddress", "apiVersion": .string(info.gvr.apiVersion),
      "metadata": [
        "name": .string(address), "uid": .string(Identifier.uuid()),
        "creationTimestamp": .string(WallClock.now()),
        "labels": [
          "ipaddress.kubernetes.io/ip-family": .string(family.rawValue),
          "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io",
        ],
      ],
      "spec": [
        "parentRef": [
          "resource": "services", "namespace": .string(plan.object.meta.namespace),
          "name": .string(plan.object.meta.name),
        ]
      ],
    ]
    let encoded = ObjectCodec.encode(object)
    let key = addressObjectKey(address)
    plan.compares.append(Compare(key: key, revision: 0))
    plan.mutations.append(
      .put(key: key, value: encoded.bytes, revisionOffset: encoded.revisionOffset))
  }

  /// Where addresses may come from: the ranges of the ServiceCIDRs that may be used (KEP-1880), the
  /// cluster's own first.
  func serviceRanges(_ reader: any KeyspaceReader) -> [IPRange] {
    let prefix = Key(
      resource: "servicecidrs", group: "networking.k8s.io", namespace: "", name: "")
    var ranges: [IPRange] = []
    for entry in reader.entries(prefix: prefix) {
      guard let object = try? ObjectCodec.parse(entry.value, key: entry.key),
        Self.givesOutAddresses(object)
      else { continue }
      for text in object.at("spec", "cidrs")?.arrayValue ?? [] {
        guard let range = IPRange(serviceRange: text.stringValue ?? ""), !ranges.contains(range) else {
          continue
        }
        ranges.append(range)
      }
    }
    let own = configuration.serviceRanges
    return ranges.filter { own.contains($0) } + ranges.filter { !own.contains($0) }
  }

  /// Whether a ServiceCIDR may be used: until somebody says that it isn't ready, or deletes it.
  static func givesOutAddresses(_ range: JSONValue) -> Bool {
    let conditions = range.at("status", "conditions")?.arrayValue ?? []
    let ready = conditions.first { $0["type"] == "Ready" }
    return range.at("metadata", "deletionTimestamp") == nil
      && (ready == nil || ready?["status"] == "True")
  }
}
