import JSONDocument
import KubernetesClient
import KubernetesCore

/// Services and endpoints as two informers know them.
struct InformerDirectory: ServiceDirectory {
  private static let namespace = "dns-namespace"
  private static let address = "dns-address"
  private static let service = "dns-service"

  let services: Informer
  let slices: Informer

  init(services: Informer, slices: Informer) {
    self.services = services
    self.slices = slices
    services.addIndex(Self.namespace, StandardIndex.namespace)
    services.addIndex(Self.address) { service in
      let all = service.at("spec", "clusterIPs")?.arrayValue?.compactMap(\.stringValue) ?? []
      return all.isEmpty
        ? [service.at("spec", "clusterIP")?.stringValue ?? ""] : all.map(Self.canonical)
    }
    slices.addIndex(Self.service) { slice in
      guard
        let name = slice.at("metadata", "labels", "kubernetes.io/service-name")?.stringValue
      else { return [] }
      return ["\(slice.meta.namespace)/\(name)"]
    }
    slices.addIndex(Self.address) { slice in
      (slice["endpoints"]?.arrayValue ?? []).flatMap {
        $0["addresses"]?.arrayValue?.compactMap(\.stringValue) ?? []
      }.map(Self.canonical)
    }
  }

  /// An IPv6 address has many spellings, and lookups use the canonical one.
  private static func canonical(_ address: String) -> String {
    address.utf8.contains(UInt8(ascii: ":")) ? IPAddress(address)?.canonicalText ?? address : address
  }

  func service(namespace: String, name: String) -> JSONValue? {
    services.get(namespace: namespace, name: name)
  }

  func hasServices(namespace: String) -> Bool {
    !services.list(index: Self.namespace, value: namespace).isEmpty
  }

  func services(clusterIP: String) -> [JSONValue] {
    services.list(index: Self.address, value: clusterIP)
  }

  func endpointSlices(namespace: String, service: String) -> [JSONValue] {
    slices.list(index: Self.service, value: "\(namespace)/\(service)")
  }

  func endpointSlices(address: String) -> [JSONValue] {
    slices.list(index: Self.address, value: address)
  }
}
