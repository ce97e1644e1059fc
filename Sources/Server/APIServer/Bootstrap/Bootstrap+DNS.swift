import JSONDocument
import KubernetesCore

// The Service by which pods reach the cluster's DNS, under the name that everybody knows.
extension Bootstrap {
  /// Made when a server starts, and then left alone: who brings another DNS may change it.
  func makeDNSService() async throws(APIStatus) {
    guard let address = registry.configuration.serviceRange.dnsAddress else { return }
    do throws(APIStatus) {
      try await make(.services, namespace: "kube-system", Self.dnsService(address: address))
    } catch {
      // Another Service asked for that address before there was this one. The cluster is usable
      // without DNS, and the log says what is wrong.
      guard error.code == 422 else { throw error }
    }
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
