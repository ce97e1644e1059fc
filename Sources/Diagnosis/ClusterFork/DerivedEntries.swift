import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import LogTools
import PastCluster

/// The keys that the API server needs and a copied state lacks. Pure.
struct DerivedEntries {
  static let serviceCIDRs: GroupVersionResource = GroupVersionResource(
    group: "networking.k8s.io", resource: "servicecidrs")

  let state: PastState

  var all: [Entry] {
    let services = entries(of: .services).compactMap { try? JSONValue(parsing: $0.value) }
    let allocations = services.flatMap { service in
      Allocations.keys(of: service).map { entry($0, Allocations.owner(service)) }
    }
    return allocations + serviceRange(around: services) + namespaces
  }

  /// Without a readable ServiceCIDR, addresses come from the /16 or /64 of existing Services. The
  /// `kubernetes` Service, or else the first one, determines the primary family.
  private func serviceRange(around services: [JSONValue]) -> [Entry] {
    guard entries(of: Self.serviceCIDRs).isEmpty else { return [] }
    let own = services.filter { $0.meta.namespace == "default" && $0.meta.name == "kubernetes" }
    let addresses = (own + services).flatMap(Allocations.clusterAddresses)
    var ranges: [IPRange] = []
    for text in addresses.isEmpty ? ["10.96.0.1"] : addresses {
      guard let family = IPAddress(text)?.family, !ranges.contains(where: { $0.family == family }),
        let range = IPRange("\(text)/\(family == .ipv4 ? 16 : 64)")
      else { continue }
      ranges.append(range.masked)
    }
    return [
      object(
        Self.serviceCIDRs, kind: "ServiceCIDR", name: "kubernetes",
        ["spec": ["cidrs": .array(ranges.map { .string($0.description) })]])
    ]
  }

  /// Admission rejects objects in a namespace that does not exist.
  private var namespaces: [Entry] {
    guard !state.coverage.isClusterWide || state.withheldResources.contains("namespaces") else {
      return []
    }
    let references = state.entries.compactMap { ObjectReference(key: $0.key) }
    let present = references.filter { $0.resource == "namespaces" }.compactMap(\.name)
    let names = references.compactMap(\.namespace) + state.coverage.namespaces
    return Set(names).subtracting(present).map { name in
      object(
        .namespaces, kind: "Namespace", name: name,
        [
          "metadata": ["labels": ["kubernetes.io/metadata.name": .string(name)]],
          "spec": ["finalizers": ["kubernetes"]], "status": ["phase": "Active"],
        ])
    }
  }

  private func entries(of resource: GroupVersionResource) -> [Entry] {
    let prefix = resource.prefix()
    return state.entries.filter { $0.key.hasPrefix(prefix) }
  }

  private func object(
    _ resource: GroupVersionResource, kind: String, name: String, _ members: JSONValue
  ) -> Entry {
    var object = members
    object["apiVersion"] = .string(resource.apiVersion)
    object["kind"] = .string(kind)
    object.meta.name = name
    object.meta.uid = "derived-\(resource.resource)-\(name)"
    object.meta.resourceVersion = String(state.revision)
    return entry(
      Key(resource: resource.resource, group: resource.group, namespace: "", name: name),
      object.serialized())
  }

  private func entry(_ key: Key, _ value: [UInt8]) -> Entry {
    Entry(key: key, value: value, createRevision: state.revision, modRevision: state.revision)
  }
}
