import APIRegistry
import ClusterChecks
import ClusterConfiguration
import ClusterReader
import ControlPlane
import ControllerManager
import HostEnrollment
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogTools
import PastCluster

/// The store and settings with which a fork starts.
struct ForkSeed: Sendable {
  /// The controllers that act on Taffrail's own DNS, storage and pod range.
  private static let ownControllers: Set<String> = ["clusterdns", "local-path", "nodeipam"]
  private static let reports: Key = GroupVersionResource.trafficReports.prefix()

  /// The copied objects, with their `DerivedEntries`.
  let store: MemoryStore
  let visibility: ForkVisibility
  let checkedCoverage: Coverage
  /// Nil if the cluster keeps its settings in a file, or the caller may not read them.
  let cluster: ClusterSettings?
  let foreign: ForeignCluster?
  let failedLists: Set<String>
  let serviceRanges: IPRanges?
  /// The CA bundle that namespaces get.
  let rootCertificate: String
  /// The controllers that the cluster runs and the fork can run, with the scheduler.
  let reconcilers: Set<String>

  init(_ state: PastState) {
    store = MemoryStore(
      entries: state.entries.map(Self.withoutFailures) + DerivedEntries(state: state).all,
      revision: state.revision)
    let base = ForkSnapshot(store.base)
    (foreign, failedLists) = (state.foreign, state.failedLists)
    visibility = ForkVisibility(state.coverage, base: base)
    checkedCoverage = state.checkedCoverage
    func text(_ namespace: String, _ name: String, _ key: String) -> String? {
      base.object(.configMaps, namespace: namespace, name: name).flatMap {
        CoreV1.ConfigMap($0).data[key]
      }
    }
    cluster = text("kube-system", ClusterSettingsObject.name, ClusterSettingsObject.key).flatMap {
      try? ClusterSettings.parse(settings: $0, path: ClusterSettingsObject.name)
    }
    let range = base.object(DerivedEntries.serviceCIDRs, name: "kubernetes")
    let cidrs = range.map { NetworkingV1.ServiceCIDR($0).spec.cidrs } ?? []
    // A user can add a family to the ServiceCIDR that the servers do not allocate from.
    let families = cluster?.serviceRanges.families ?? IPFamily.allCases
    serviceRanges = IPRanges(
      cidrs.compactMap(IPRange.init(serviceRange:)).filter { families.contains($0.family) })
    // Pods mount the bundle, so a new namespace needs one even if the real one is unknown.
    rootCertificate =
      text(state.coverage.namespaces.min() ?? "default", "kube-root-ca.crt", "ca.crt")
      ?? "unknown in a fork"
    let omitted = ControllerManager.registry.filter { $0.fork == .omitted }.map(\.name)
    reconcilers = (cluster?.settings.enabledReconcilers ?? Set(ServerSettings.reconcilerNames))
      .subtracting(omitted).subtracting(visibility.disabledControllers)
      .subtracting(foreign == nil ? [] : Self.ownControllers)
  }

  /// Turns the failures of a TrafficReport into mere use, because no packet in a fork could end them.
  private static func withoutFailures(_ entry: Entry) -> Entry {
    guard entry.key.hasPrefix(reports),
      var report = (try? JSONValue(parsing: entry.value)).map(TrafficV1.TrafficReport.init)
    else { return entry }
    report.spec.edges = report.spec.edges.map { edge in
      edge.phase.isFailure ? edge.entering(.used, at: edge.since ?? .now) : edge
    }
    var entry = entry
    entry.value = report.json.serialized()
    return entry
  }
}
