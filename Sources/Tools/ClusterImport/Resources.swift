import ClusterChecks
import JSONDocument
import KubernetesCore

/// The namespace of the cluster's own components.
let systemNamespace: String = "kube-system"

extension GroupVersionResource {
  private static let rbac: String = "rbac.authorization.k8s.io"
  static let flowControlGroup: String = "flowcontrol.apiserver.k8s.io"

  static let roles: Self = Self(group: rbac, resource: "roles")
  static let roleBindings: Self = Self(group: rbac, resource: "rolebindings")
  static let clusterRoles: Self = Self(group: rbac, resource: "clusterroles")
  static let clusterRoleBindings: Self = Self(group: rbac, resource: "clusterrolebindings")
  static let definitions: Self = Self(
    group: "apiextensions.k8s.io", resource: "customresourcedefinitions")
  static let apiServices: Self = Self(group: "apiregistration.k8s.io", resource: "apiservices")
  static let serviceCIDRs: Self = Self(group: "networking.k8s.io", resource: "servicecidrs")
  static let ipAddresses: Self = Self(group: "networking.k8s.io", resource: "ipaddresses")
  static let networkPolicies: Self = Self(group: "networking.k8s.io", resource: "networkpolicies")
  static let signingRequests: Self = Self(
    group: "certificates.k8s.io", resource: "certificatesigningrequests")
  static let flowControl: [Self] = ["flowschemas", "prioritylevelconfigurations"].map {
    Self(group: flowControlGroup, resource: $0)
  }
  static let webhookConfigurations: [Self] = ["mutating", "validating"].map {
    Self(group: "admissionregistration.k8s.io", resource: $0 + "webhookconfigurations")
  }
  static let addons: Self = Self(group: K3s.group, resource: "addons")
  static let helmCharts: Self = Self(group: "helm.cattle.io", resource: "helmcharts")
}

/// The names by which k3s marks its objects.
enum K3s {
  static let group: String = "k3s.cattle.io"
  /// On a Node: the command line and the configuration file, as a JSON list.
  static let argumentsAnnotation: String = "k3s.io/node-args"
  /// On a DaemonSet of ServiceLB.
  static let serviceLabel: String = ServiceLB.serviceLabel
  /// On the Job of a HelmChart.
  static let chartLabel: String = "helmcharts.helm.cattle.io/chart"
  /// The Addons whose objects Taffrail replaces.
  static let replacedAddons: Set<String> = [
    "ccm", "coredns", "rolebindings", "aggregated-metrics-reader", "auth-delegator", "auth-reader",
    "metrics-apiservice", "metrics-server-deployment", "metrics-server-service", "resource-reader",
  ]
  /// The other Addons that come with k3s.
  static let packagedAddons: Set<String> = ["local-storage", "runtimes", "traefik"]

  /// Returns the name of the Addon or HelmChart for which k3s applied an object.
  static func owner(of object: JSONValue, kind: String) -> String? {
    let meta = object.meta
    guard meta.annotation("objectset.rio.cattle.io/owner-gvk")?.hasSuffix("Kind=\(kind)") == true
    else { return nil }
    return meta.annotation("objectset.rio.cattle.io/owner-name")
  }
}

extension MetaV1.ObjectMeta {
  /// Whether the object belongs to a Helm release, and so to the user.
  var isFromHelm: Bool { annotation("meta.helm.sh/release-name") != nil }
  var isMirrorPod: Bool { annotation("kubernetes.io/config.mirror") != nil }
}
