import JSONDocument
import KubernetesCore

extension Conversion {
  /// The resources that servers and kubelets must write before any pod can serve a webhook.
  private static let startupResources: Set<String> = [
    "*", "apiservices", "clusterrolebindings", "clusterroles", "configmaps", "csinodes",
    "endpoints", "endpointslices", "flowschemas", "leases", "nodes", "prioritylevelconfigurations",
    "rolebindings", "roles", "secrets", "services",
  ]
  private static let startupUsers: [String] =
    ["apiserver", "taffrail:hosts", "kube-controller-manager", "kube-scheduler"]
    .map { "system:\($0)" }
    + [
      "endpoint-controller", "endpointslice-controller", "node-controller",
      "root-ca-cert-publisher",
    ].map { "system:serviceaccount:kube-system:\($0)" }

  /// Matches every request except those of the control plane and the kubelets, and those for join
  /// tokens. The creation of a pod always matches.
  static let startupCondition: JSONValue = [
    "name": "taffrail.dev/import",
    "expression": .string(
      "request.resource.resource == 'pods' && request.operation == 'CREATE' || "
        + "!(request.userInfo.username.startsWith('system:node:') || request.userInfo.username in "
        + "[\(startupUsers.map { "'\($0)'" }.joined(separator: ", "))] || "
        + "request.resource.resource == 'secrets' && has(request.name) && "
        + "request.name.startsWith('bootstrap-token-') && request.namespace == 'kube-system')"),
  ]

  /// Keeps a webhook that fails closed from blocking the start of its own pod.
  mutating func exemptControlPlaneFromWebhooks() {
    let changed = GroupVersionResource.webhookConfigurations.flatMap { resource in
      objects.edit(resource) { configuration in
        guard let webhooks = configuration["webhooks"]?.arrayValue else { return }
        configuration["webhooks"] = .array(webhooks.map(Self.exempting))
      }
    }
    report.add(
      .changed, "webhooks", changed.titles,
      "These webhooks would block the cluster's start while their pods are down. The match "
        + "condition taffrail.dev/import exempts join tokens, the control plane and the kubelets, "
        + "except for new pods. You can remove it when all hosts have moved.")
  }

  private static func exempting(_ webhook: JSONValue) -> JSONValue {
    let resources = (webhook["rules"]?.arrayValue ?? [])
      .flatMap { $0["resources"]?.arrayValue ?? [] }.compactMap(\.stringValue)
    let isInTheWay = resources.contains {
      startupResources.contains(String($0.prefix { $0 != "/" }))
        || ["pods/status", "pods/*"].contains($0)
    }
    guard isInTheWay, webhook["failurePolicy"] != "Ignore",
      webhook.at("clientConfig", "service") != nil
    else { return webhook }
    var webhook = webhook
    webhook["matchConditions"] = .array(
      (webhook["matchConditions"]?.arrayValue ?? []) + [startupCondition])
    return webhook
  }
}
