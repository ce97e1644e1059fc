import JSONDocument
import KubernetesCore

// The Service by which pods reach the cluster's DNS, under the name that everybody knows.
extension Bootstrap {
  /// Made when a server starts, and then left alone: who brings another DNS may change it.
  func makeDNSService() async throws(APIStatus) {
    guard let address = registry.configuration.serviceRanges.primary.dnsAddress else { return }
    do throws(APIStatus) {
      try await make(.services, namespace: "kube-system", Self.dnsService(address: address))
    } catch {
      // Another Service asked for that address before there was this one. The cluster is usable
      // without DNS, and the log says what is wrong.
      guard error.code == 422 else { throw error }
    }
  }

  /// Deletes the built-in Service unless a user has changed it or given it endpoints.
  func removeDNSService() async throws(APIStatus) {
    let (namespace, name) = ("kube-system", "kube-dns")
    let info = try registry.resource(.services)
    let key = registry.key(info, namespace: namespace, name: name)
    guard let entry = registry.store.current().get(key) else { return }
    let service = try ObjectCodec.parse(entry.value, key: key)
    let slices = try registry.endpointSlices(of: name, namespace: namespace)
    guard Self.isBuiltInDNS(CoreV1.Service(service), slices: slices) else { return }
    var options = DeletionOptions()
    options.preconditionResourceVersion = String(entry.modRevision)
    _ = try await registry.delete(
      info, namespace: namespace, name: name, options: options, context: Self.context)
  }

  private static func isBuiltInDNS(_ service: CoreV1.Service, slices: [JSONValue]) -> Bool {
    let manager = "endpointslice.kubernetes.io/managed-by"
    return service.spec.type == "ClusterIP" && service.spec.selector.isEmpty
      && service.metadata.annotations.isEmpty
      && service.metadata.labels.dictionary == dnsService(address: "").meta.labels.dictionary
      && slices.allSatisfy { $0.meta.label(manager) == "dns-controller.taffrail.dev" }
  }

  static func dnsService(address: String) -> JSONValue {
    [
      "apiVersion": "v1", "kind": "Service",
      "metadata": [
        "name": "kube-dns", "namespace": "kube-system",
        "labels": [
          "k8s-app": "kube-dns", "kubernetes.io/cluster-service": "true",
          "kubernetes.io/name": "KubeDNS",
        ],
      ],
      "spec": [
        "type": "ClusterIP", "clusterIP": .string(address), "clusterIPs": [.string(address)],
        "sessionAffinity": "None",
        // Each node has a server: no query needs to leave it.
        "trafficDistribution": "PreferSameNode",
        "ports": [
          ["name": "dns", "port": 53, "protocol": "UDP", "targetPort": 53],
          ["name": "dns-tcp", "port": 53, "protocol": "TCP", "targetPort": 53],
        ],
      ],
    ]
  }
}

extension APIServer {
  /// The Service `kube-dns` as the servers create it.
  package static func dnsService(address: String) -> JSONValue {
    Bootstrap.dnsService(address: address)
  }
}
