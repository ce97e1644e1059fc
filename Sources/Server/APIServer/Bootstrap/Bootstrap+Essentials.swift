import JSONDocument
import KubernetesCore

// What no cluster can do without. Whoever deletes it finds it made anew after a while.
extension Bootstrap {
  private static let namespaces = ["kube-system", "default", "kube-public", "kube-node-lease"]

  /// Makes those of the namespaces of every cluster that are missing.
  func makeNamespaces() async throws(APIStatus) {
    for name in Self.namespaces {
      try await make(
        .namespaces, namespace: nil,
        ["apiVersion": "v1", "kind": "Namespace", "metadata": ["name": .string(name)]])
    }
  }

  /// Makes the `kubernetes` Service, by which pods reach the API, and before it the range that
  /// Services' addresses come from.
  func makeOwnService() async throws(APIStatus) {
    let ranges = GroupVersionResource(group: "networking.k8s.io", resource: "servicecidrs")
    try await make(ranges, namespace: nil, serviceRange)
    try await make(.services, namespace: "default", kubernetesService)
  }

  private var serviceRange: JSONValue {
    [
      "apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR",
      "metadata": ["name": "kubernetes"],
      "spec": ["cidrs": .array(registry.configuration.serviceRanges.map { .string("\($0)") })],
    ]
  }

  private var kubernetesService: JSONValue {
    [
      "apiVersion": "v1", "kind": "Service",
      "metadata": [
        "name": "kubernetes", "namespace": "default",
        "labels": ["component": "apiserver", "provider": "kubernetes"],
      ],
      "spec": [
        "type": "ClusterIP",
        "clusterIP": .string(registry.configuration.serviceRanges.primary.clusterIP(at: 1)),
        "ipFamilyPolicy": "SingleStack", "sessionAffinity": "None",
        "ports": [
          [
            "name": "https", "port": 443, "protocol": "TCP",
            "targetPort": JSONValue(max(1, configuration.advertisePort)),
          ]
        ],
      ],
    ]
  }
}
