import Admission
import HostEnrollment
import JSONDocument
import Keyspace
import KubernetesCore

/// The holders of the values that identify nodes, from the Node objects and the hosts' records. Pure.
struct NodeClaimIndex: StoreIndex {
  private static let nodePrefix: Key = Key(resource: "nodes", group: "", namespace: "", name: "")
  static let prefixes: [Key] = [nodePrefix, recordKey(host: "")]

  private struct Holder {
    var name: String
    var claims: NodeClaims
  }

  private var holders: [Key: Holder] = [:]
  private var keys: [NodeClaims.Value: Set<Key>] = [:]
  /// The addresses with which each host joined, by the key of its record.
  private var joined: [Key: (cluster: [IPAddress], external: [IPAddress])] = [:]

  init() {}

  private static func recordKey(host: String) -> Key {
    Key(
      resource: "secrets", group: "", namespace: "kube-system",
      name: HostRecord.objectName(host: host))
  }

  mutating func set(_ key: Key, to object: JSONValue?) {
    for value in holders.removeValue(forKey: key)?.claims.values ?? [] {
      keys[value.untyped]?.remove(key)
      if keys[value.untyped]?.isEmpty == true { keys[value.untyped] = nil }
    }
    joined[key] = nil
    guard let object else { return }
    var holder = Holder(name: object.meta.name, claims: NodeClaims())
    if key.hasPrefix(Self.nodePrefix) {
      holder.claims = NodeClaims(CoreV1.Node(object))
    } else {
      guard let record = HostRecord(object: object) else { return }
      let addresses = record.host.addresses
      joined[key] = (
        record.heldAddresses.compactMap { IPAddress($0) },
        addresses.external.compactMap { IPAddress($0) }
      )
      holder.name = record.host.name
      holder.claims.values = Set(
        addresses.apiNames.compactMap { IPAddress($0) }.map { .address($0) })
    }
    holder.claims.values.insert(.hostname(holder.name))
    holders[key] = holder
    for value in holder.claims.values { keys[value.untyped, default: []].insert(key) }
  }

  /// Returns the reason why `node` may not make these new claims; nil if it may.
  ///
  /// A host or a node of `cluster.conf` has exactly the addresses that the servers know. Any other
  /// node may report what nobody else holds.
  func violation(by node: String, of claims: NodeClaims, _ inventory: NodeInventory) -> String? {
    let errors =
      claims.values.compactMap { value in
        objection(to: value, by: node, inventory).map { "\(value): \($0)" }
      }
      + claims.podRanges.prefix(8).compactMap { range in
        objection(to: range, by: node, inventory).map { "the pod range \(range): \($0)" }
      } + (claims.podRanges.count > 8 ? ["more than eight pod ranges"] : [])
    return errors.min().map { "node \(GoFormat.quoted(node)) is not allowed to report \($0)" }
  }

  private func objection(to value: NodeClaims.Value, by node: String, _ inventory: NodeInventory)
    -> String?
  {
    switch value {
    case .hostname(node): return nil
    case .hostname where inventory.nodes[node] != nil || joined[Self.recordKey(host: node)] != nil:
      return "it must be the node's name"
    case .hostname(let name) where inventory.nodes[name] != nil: return Self.held(by: name)
    case .externalAddress(let address):
      guard inventory.nodes[node] == nil, let own = joined[Self.recordKey(host: node)] else {
        return objection(to: value.untyped, by: node, inventory)
      }
      return (own.cluster + own.external).contains(address)
        ? nil : "the servers do not know it; repeat `taffrail join` with --node-external-ip"
    case .address(let address):
      // A restored backup can hold the records of hosts with the names of configured nodes.
      if let own = inventory.nodes[node]?.addresses ?? joined[Self.recordKey(host: node)]?.cluster {
        guard !own.isEmpty else { return "another host has its address; repeat `taffrail join`" }
        return own.contains(address)
          ? nil
          : "the servers know it at \(own.map(\.description).joined(separator: " and ")); to "
            + "move a host, repeat `taffrail join` with --address"
      }
      if let range = (inventory.podRanges + inventory.serviceRanges).first(where: {
        $0.contains(address)
      }) {
        return "it is in the cluster's range \(range); use an address of the machine"
      }
      if let other = inventory.nodes.first(where: { $0.value.addresses.contains(address) }) {
        return Self.held(by: other.key)
      }
    case .hostname, .providerID: break
    }
    return keys[value.untyped]?.compactMap { holders[$0]?.name }.filter { $0 != node }.min().map(
      Self.held)
  }

  private func objection(to range: IPRange, by node: String, _ inventory: NodeInventory) -> String?
  {
    if inventory.allocatesPodRanges { return "the servers allocate it; remove --pod-cidr" }
    if let own = inventory.nodes[node]?.podRanges {
      return own.contains { $0.masked == range } ? nil : "cluster.conf has another; restart `up`"
    }
    if let services = inventory.serviceRanges.first(where: range.overlaps) {
      return "it overlaps the Service range \(services); choose another"
    }
    let configured = inventory.nodes.first {
      $0.value.podRanges.contains(where: range.overlaps)
        || $0.value.addresses.contains(where: range.contains)
    }
    let reported = holders.values.first { $0.name != node && $0.claims.overlap(range) }
    return (configured?.key ?? reported?.name).map(Self.held)
  }

  private static func held(by node: String) -> String {
    "it belongs to \(GoFormat.quoted(node)); if that machine is gone, delete its Node"
  }
}
