import APIRegistry
import ClusterConfiguration
import ControlPlane
import HostEnrollment
import JSONDocument
import Keyspace
import KubernetesCore
import LogTools

/// The keys and settings with which a fork starts. Pure.
struct ForkSeed: Sendable {
  /// They act on time alone or need a private key. `SimulatedNodes` does the work of `podgc`.
  private static let omittedControllers: Set<String> = [
    "podgc", "bootstraptoken", "bootstrapsigner", "certificate", "resourcemetrics",
  ]

  /// The copied objects, with the allocations of their Services and with any missing Namespace.
  let store: MemoryStore
  let visibility: ForkVisibility
  /// Nil if the cluster keeps its settings in a file, or the caller may not read them.
  let cluster: ClusterConfiguration?
  let serviceRange: String?
  /// The CA bundle that namespaces get.
  let rootCertificate: String
  /// The controllers that the cluster runs and the fork can run, with the scheduler.
  let reconcilers: Set<String>

  init(_ state: PastState) {
    store = MemoryStore(
      entries: state.entries + Self.derivedEntries(state), revision: state.revision)
    let base = ForkSnapshot(store.base)
    visibility = ForkVisibility(
      withheld: state.withheldResources, isNamespaced: state.namespace != nil, base: base)
    func text(_ namespace: String, _ name: String, _ key: String) -> String? {
      base.object(.configMaps, namespace: namespace, name: name).flatMap {
        CoreV1.ConfigMap($0).data[key]
      }
    }
    cluster = text("kube-system", ClusterSettingsObject.name, ClusterSettingsObject.key).flatMap {
      try? ClusterConfiguration.parse(settings: $0, path: ClusterSettingsObject.name)
    }
    let range = base.object(
      GroupVersionResource(group: "networking.k8s.io", resource: "servicecidrs"), name: "kubernetes"
    )
    serviceRange = range.flatMap { NetworkingV1.ServiceCIDR($0).spec.cidrs.first }
    // Pods mount the bundle, so a new namespace needs one even if the real one is unknown.
    rootCertificate =
      text(state.namespace ?? "default", "kube-root-ca.crt", "ca.crt") ?? "unknown in a fork"
    reconcilers = (cluster?.settings.enabledReconcilers ?? Set(ServerSettings.reconcilerNames))
      .subtracting(Self.omittedControllers).subtracting(visibility.disabledControllers)
  }

  private static func derivedEntries(_ state: PastState) -> [Entry] {
    func entry(_ key: Key, _ value: [UInt8]) -> Entry {
      Entry(key: key, value: value, createRevision: state.revision, modRevision: state.revision)
    }
    let services = GroupVersionResource.services.prefix()
    var derived: [Entry] = []
    for stored in state.entries where stored.key.hasPrefix(services) {
      guard let service = try? JSONValue(parsing: stored.value) else { continue }
      derived += Allocations.keys(of: service).map { entry($0, Allocations.owner(service)) }
    }
    guard state.namespace != nil || state.withheldResources.contains("namespaces") else {
      return derived
    }
    // Admission rejects objects in a namespace that does not exist.
    let references = state.entries.compactMap { LogHistory.ObjectReference(key: $0.key) }
    let missing = Set(references.compactMap(\.namespace))
      .subtracting(references.filter { $0.resource == "namespaces" }.compactMap(\.name))
    return derived
      + missing.map { name in
        let object: JSONValue = [
          "apiVersion": "v1", "kind": "Namespace",
          "metadata": [
            "name": .string(name), "uid": .string("unreadable-\(name)"),
            "resourceVersion": .string(String(state.revision)),
            "labels": ["kubernetes.io/metadata.name": .string(name)],
          ], "spec": ["finalizers": ["kubernetes"]], "status": ["phase": "Active"],
        ]
        return entry(
          Key(resource: "namespaces", group: "", namespace: "", name: name), object.serialized())
      }
  }
}
