import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import MetricFamilies
import PodNetwork
import Synchronization

/// Keeps a node's nftables rules equal to the cluster's Services, with one `FamilyProxy` per IP
/// family. Runs inside the node's network namespace.
public final class ServiceProxy: Sendable {
  /// The index of EndpointSlices by their Service.
  static let serviceIndex: String = "proxied-service"

  private let services: Informer
  private let health: HealthPorts
  private let proxies: [FamilyProxy]

  /// - Parameters:
  ///   - services: All Services. The caller runs all informers, after this initializer.
  ///   - slices: All EndpointSlices.
  ///   - podRanges: The cluster's; they determine the families.
  ///   - nodePodRanges: This node's, as far as they are known.
  ///   - kernelSettingsFile: Receives the previous conntrack settings, for `taffrail reset`.
  ///   - ownNode: Has this Node.
  public init(
    services: Informer, slices: Informer, nodeName: String, podRanges: IPRanges,
    nodePodRanges: [IPRange], tableName: String = "taffrail", kernelSettingsFile: String?,
    nodeHealth: NodeHealth, ownNode: Informer
  ) {
    let logger = Logger(label: "taffrail.service-proxy")
    self.services = services
    health = HealthPorts(
      families: podRanges.families, node: { ownNode.get(name: nodeName) }, logger: logger)
    let context = FamilyProxy.Context(
      nodeName: nodeName, tableName: tableName, services: services, slices: slices, health: health,
      nodeHealth: nodeHealth, ownNode: ownNode, logger: logger)
    proxies = podRanges.map { range in
      FamilyProxy(
        context, podRange: range, nodePodRange: nodePodRanges.first { $0.family == range.family },
        connectionSettings: range == podRanges.primary
          ? ConnectionSettings(recordPath: kernelSettingsFile) : nil)
    }
    ownNode.addHandler { [weak self] in self?.nodeChanged(from: $0.old, to: $0.new) }
    slices.addIndex(Self.serviceIndex) { [Self.service(of: $0).description] }
    services.addHandler { [weak self] delta in
      for proxy in self?.proxies ?? [] {
        proxy.statistics.withLock { $0.serviceChanged(now: .now) }
        proxy.changed([delta.key])
      }
    }
    slices.addHandler { [weak self] delta in
      // After a relist, the two may be different objects of one name.
      let versions = [delta.old, delta.new].compactMap { $0 }
      let types = versions.map { DiscoveryV1.EndpointSlice($0).addressType }
      for proxy in self?.proxies ?? [] where types.contains(proxy.family.rawValue) {
        proxy.statistics.withLock {
          $0.sliceChanged(delta.key, old: delta.old, new: delta.new, now: .now)
        }
        proxy.changed(versions.map(Self.service))
      }
    }
  }

  /// The `kubeproxy_*` metrics.
  public var metrics: [MetricFamily] {
    ProxyStatistics.metrics(proxies.map { proxy in proxy.statistics.withLock { $0 } })
  }

  private static func service(of slice: JSONValue) -> ObjectKey {
    ObjectKey(
      namespace: slice.meta.namespace, name: slice.meta.label("kubernetes.io/service-name") ?? "")
  }

  private func nodeChanged(from old: JSONValue?, to new: JSONValue?) {
    guard ProxyNode(old) != ProxyNode(new) else { return }
    let keys = services.list().map(\.key)
    for proxy in proxies { proxy.changed(keys) }
  }

  /// Runs until cancelled. Rules stay when it ends, so that services outlive the agent.
  public func run() async {
    await withTaskGroup(of: Void.self) { group in
      for proxy in proxies { group.addTask { await proxy.run() } }
      await group.next()
      group.cancelAll()
    }
    await health.shutDown()
  }

  /// Moves clients that reuse a UDP source port off this node's DNS server, once that has released
  /// its lease. Also works after `run()` has returned.
  public func removeLocalDNSFlows() async {
    // The DNS server has only the primary family.
    await proxies.first?.removeLocalDNSFlows()
  }
}
