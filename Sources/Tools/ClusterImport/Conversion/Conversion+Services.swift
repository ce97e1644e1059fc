import APIRegistry
import ClusterConfiguration
import ClusterTools
import HostEnrollment
import JSONDocument
import Keyspace
import KubernetesCore

extension Conversion {
  /// The record of `ClusterFamilies`, without which a server takes a stored cluster for IPv4.
  static let familiesKey: Key = Key("allocations/families")

  /// Hands the Services of k3s's ServiceLB to the built-in load balancer, which leaves a Service
  /// alone while it has another controller's addresses. If it is off, such addresses stay.
  mutating func convertServices(usesBuiltInLoadBalancer: Bool) {
    let nodeAddresses = Set(
      objects[.nodes].flatMap { CoreV1.Node($0).status.addresses.map(\.address) })
    let services = objects.edit(.services, as: CoreV1.Service.self) { service in
      guard service.spec.loadBalancerClass.isEmpty else { return }
      if service.metadata.finalizers.contains(Self.loadBalancerFinalizer) {
        service.metadata.finalizers.removeAll { $0 == Self.loadBalancerFinalizer }
      }
      guard !service.status.loadBalancer.ingress.isEmpty else { return }
      service.status.loadBalancer.ingress.removeAll {
        usesBuiltInLoadBalancer || nodeAddresses.contains($0.ip)
      }
    }
    removeFinalized(services, from: .services)
    guard usesBuiltInLoadBalancer else { return }
    report.add(
      .changed, "load-balancers", services.titles,
      "The built-in load balancer replaces ServiceLB, and publishes the nodes' addresses again.")
    convertLoadBalancerLimits()
  }

  private static let loadBalancerFinalizer: String = "service.kubernetes.io/load-balancer-cleanup"

  /// Adds the settings, the default ServiceCIDR, and an IPAddress for each cluster IP.
  mutating func addClusterObjects(_ settings: ClusterSettings) throws {
    var configMap = CoreV1.ConfigMap(
      newObject(.configMaps, "ConfigMap", ClusterSettingsObject.name))
    configMap.metadata.namespace = systemNamespace
    configMap.metadata.annotations[HostRestore.importAnnotation] = report.version
    configMap.data[ClusterSettingsObject.key] = try settings.settingsText()
    objects.remove(.configMaps) { $0.key == configMap.json.key }
    objects.insert(configMap.json, into: .configMaps)

    if objects.object(.serviceCIDRs, "kubernetes", in: "") == nil {
      objects.insert(newObject(.serviceCIDRs, "ServiceCIDR", "kubernetes"), into: .serviceCIDRs)
    }
    objects.edit(.serviceCIDRs, as: NetworkingV1.ServiceCIDR.self) { range in
      guard range.metadata.name == "kubernetes" else { return }
      range.spec.cidrs = settings.serviceRanges.map(\.description)
    }
    replaceAddressObjects()
  }

  /// Makes the IPAddresses of Services match the Services. A stale one would block its address.
  private mutating func replaceAddressObjects() {
    var parents: [String: JSONValue] = [:]
    for service in objects[.services] {
      for address in Allocations.clusterAddresses(of: service) {
        parents[address] = [
          "resource": "services", "namespace": .string(service.meta.namespace),
          "name": .string(service.meta.name),
        ]
      }
    }
    objects.remove(.ipAddresses) { object in
      let (parent, wanted) = (object.at("spec", "parentRef"), parents[object.meta.name])
      guard let wanted else { return parent?["resource"] == "services" }
      return ["resource", "namespace", "name"].contains { parent?[$0] != wanted[$0] }
    }
    for object in objects[.ipAddresses] { parents[object.meta.name] = nil }
    for (address, parent) in parents.sorted(by: { $0.key < $1.key }) {
      var object = newObject(.ipAddresses, "IPAddress", address)
      object.meta.labels = [
        "ipaddress.kubernetes.io/ip-family": (IPAddress(address)?.family ?? .ipv4).rawValue,
        "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io",
      ]
      object["spec"] = ["parentRef": parent]
      objects.insert(object, into: .ipAddresses)
    }
  }

  /// Returns the keys that reserve cluster IPs, node ports and the IP families.
  func allocations(_ settings: ClusterSettings, revision: inout Revision) -> [Entry] {
    var values: [Key: [UInt8]] = [:]
    for service in objects[.services] {
      for key in Allocations.keys(of: service) { values[key] = Allocations.owner(service) }
    }
    let families = settings.serviceRanges.families
    if families != [.ipv4] {
      values[Self.familiesKey] = Array(families.map(\.rawValue).joined(separator: ",").utf8)
    }
    return values.sorted { $0.key < $1.key }.map { key, value in
      revision += 1
      return Entry(key: key, value: value, createRevision: revision, modRevision: revision)
    }
  }

  /// Returns an object whose UID is derived from its name and the time.
  private func newObject(_ resource: GroupVersionResource, _ kind: String, _ name: String)
    -> JSONValue
  {
    let digest = (kind + name).utf8.reduce(UInt64(0xCBF2_9CE4_8422_2325)) {
      ($0 ^ UInt64($1)) &* 0x100_0000_01B3
    }
    var object: JSONValue = ["apiVersion": .string(resource.apiVersion), "kind": .string(kind)]
    object.meta.name = name
    object.meta.uid = Identifier.uuid(digest, UInt64(truncatingIfNeeded: now.seconds))
    object.meta.creationTimestamp = now
    return object
  }
}
