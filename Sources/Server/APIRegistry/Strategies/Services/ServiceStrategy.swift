import JSONDocument
import Keyspace
import KubernetesCore

final class ServiceStrategy: ResourceStrategy {
  let traits: ResourceTraits = .createsOnUpdate
  let subresources: [String: Subresource] = ["proxy": Subresource(handler: .connect)]
  var allocator: (any ResourceAllocator)? { self }

  func warnings(for service: JSONValue, old: JSONValue?) -> [String] {
    ObjectWarnings.service(service)
  }

  func statusWarnings(for service: JSONValue) -> [String] {
    ObjectWarnings.loadBalancerStatus(service["status"])
  }

  /// Returns the keys of the Service's allocations, its IPAddresses and its Endpoints.
  func keysRemoved(with service: JSONValue, in registry: Registry) -> [Key] {
    Allocations.keys(of: service)
      + Allocations.clusterAddresses(of: service).map(registry.addressObjectKey)
      + [
        Key(
          resource: "endpoints", group: "", namespace: service.meta.namespace,
          name: service.meta.name)
      ]
  }
}

extension ServiceStrategy: ResourceAllocator {
  func allocate(for service: inout JSONValue, old: JSONValue?, dryRun: Bool, in registry: Registry)
    async throws(APIStatus) -> Set<Key>
  {
    try await registry.provide(&service, old: old, dryRun: dryRun)
  }

  func claim(in plan: inout WritePlan, old: JSONValue?, in registry: Registry) throws(APIStatus) {
    try registry.claimAllocations(&plan, old: old)
  }

  func isAllocation(_ key: Key, in registry: Registry) -> Bool {
    Allocations.owns(key) || registry.addressObject(of: key) != nil
  }

  func withdraw(_ keys: Set<Key>, from service: inout JSONValue) {
    ServiceAllocator.withdraw(keys, from: &service)
  }
}
