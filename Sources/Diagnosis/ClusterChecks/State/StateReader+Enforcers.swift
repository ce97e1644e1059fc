import ClusterConfiguration
import HostEnrollment
import JSONDocument
import KubernetesCore

/// The well-known CNI plugins.
package enum NetworkPlugins {
  /// Whether a plugin enforces NetworkPolicies, by the name of its DaemonSet.
  package static let enforcesPolicies: [String: Bool] = [
    "antrea-agent": true, "aws-node": false, "calico-node": true, "canal": true, "cilium": true,
    "kindnet": false, "kube-flannel-ds": false, "kube-ovn-cni": true, "kube-router": true,
    "weave-net": true,
  ]

  /// The DaemonSets of the enforcing plugins, in their default namespaces.
  fileprivate static let enforcers: [Subject] =
    enforcesPolicies.filter(\.value).keys.sorted().map {
      Subject(.daemonSets, namespace: "kube-system", name: $0)
    } + [Subject(.daemonSets, namespace: "calico-system", name: "calico-node")]
}

extension StateReader {
  static let settingsMap: Subject = Subject(
    .configMaps, namespace: "kube-system", name: ClusterSettingsObject.name)

  /// Whether NetworkPolicies have no effect: the pod network is the built-in one, its enforcement is
  /// disabled, and no DaemonSet may change the hosts' packet filters.
  var lacksPolicyEnforcer: Bool {
    shared("lacksEnforcer", for: Self.settingsMap) {
      let disabled = disabledNetworkParts
      return disabled.contains(.networkPolicy) && !disabled.contains(.network)
        && canList(Subject(.daemonSets))
        && !list(Subject(.daemonSets)).contains { AppsV1.DaemonSet($0.value).canFilterPackets }
    }
  }

  /// Whether an add-on enforces NetworkPolicies, alone or in addition to the kubelets. Unlike them,
  /// it exempts neither the built-in DNS nor connections to a pod's own node.
  var hasPolicyAddOn: Bool {
    shared("hasAddOn", for: Self.settingsMap) {
      disabledNetworkParts.contains(.networkPolicy)
        ? !lacksPolicyEnforcer : NetworkPlugins.enforcers.contains { object($0) != nil }
    }
  }

  /// Empty if the state has no cluster settings.
  private var disabledNetworkParts: Set<NodeServiceName> {
    let text = CoreV1.ConfigMap(object(Self.settingsMap) ?? .null).data[ClusterSettingsObject.key]
    let cluster = text.flatMap { try? ClusterSettings.parse(settings: $0, path: "") }
    return cluster?.settings.network.disabled ?? []
  }
}

extension AppsV1.DaemonSet {
  fileprivate var canFilterPackets: Bool {
    let pod = spec.template.spec
    return pod.hostNetwork == true
      && pod.containers.map(\.securityContext).contains { context in
        context.privileged == true
          || context.capabilities.add.contains { $0 == "ALL" || $0.hasSuffix("NET_ADMIN") }
      }
  }
}
