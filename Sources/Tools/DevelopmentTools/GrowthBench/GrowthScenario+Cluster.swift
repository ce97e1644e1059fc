import JSONDocument

extension GrowthScenario {
  /// Namespaces, nodes and objects that only the garbage collector and quotas follow.
  static let cluster: [GrowthScenario] = [
    GrowthScenario(
      "namespaces", usualCount: 100,
      item: {
        [
          GrowthKind.namespaces.create($0),
          GrowthKind.serviceAccounts.inNamespace($0).expect("default"),
        ]
      }),
    GrowthScenario("nodes", usualCount: 100, item: node),
    GrowthScenario(
      "configmaps", usualCount: 300,
      item: { [GrowthKind.configMaps.create($0, #""data": {"key": "value"}"#)] }),
    GrowthScenario(
      "secrets", usualCount: 300,
      item: { [GrowthKind.secrets.create($0, #""stringData": {"key": "value"}"#)] }),
    GrowthScenario(
      "leases", usualCount: 300,
      item: { [GrowthKind("coordination.k8s.io/v1", "Lease", "leases").create($0)] }),
    GrowthScenario(
      "events", usualCount: 300,
      item: {
        [
          GrowthKind("v1", "Event", "events").create(
            $0, #""involvedObject": {"kind": "Pod", "namespace": "default", "name": "\#($0)"}"#)
        ]
      }),
  ]

  /// Returns a distinct address in 10.0.0.0/8 for each item.
  static func address(of name: String) -> String {
    let number = number(of: name)
    return "10.\(200 + number / 65_536).\(number / 256 % 256).\(number % 256)"
  }

  /// A Ready node without a kubelet or an address.
  @Sendable private static func node(_ name: String) -> [GrowthStep] {
    let nodes = GrowthKind("v1", "Node", "nodes", namespace: nil)
    let status = """
      "status": {"conditions": [{"type": "Ready", "status": "True"}],
        "capacity": {"cpu": "4", "memory": "16Gi", "pods": "110"}}
      """
    return [
      nodes.create(name, status),
      nodes.expect(name) { $0.at("spec", "taints")?.arrayValue?.isEmpty ?? true },
    ]
  }
}
