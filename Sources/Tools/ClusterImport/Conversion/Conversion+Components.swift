import ClusterChecks
import JSONDocument
import KubernetesCore

// The parts of k3s and kubeadm that Taffrail has built in, and the objects that servers recreate.
extension Conversion {
  /// Names of cluster-scoped objects, and of objects in `kube-system`.
  private static let components: [(GroupVersionResource, Set<String>)] = [
    (.deployments, ["coredns", "metrics-server", "local-path-provisioner"]),
    (.daemonSets, ["kube-proxy"]),
    (.services, ["kube-dns", "metrics-server"]),
    (
      .serviceAccounts,
      [
        "coredns", "kube-proxy", "metrics-server", "svclb",
        "local-path-provisioner-service-account",
      ]
    ),
    (
      .configMaps,
      [
        "kube-proxy", "kubeadm-config", "kubelet-config", "local-path-config", "cluster-dns",
        "k3s-etcd-snapshots",
      ]
    ),
    (.secrets, ["k3s-serving", "kubeadm-certs"]),
    (.roles, ["kube-proxy"]),
    (.roleBindings, ["kube-proxy", "metrics-server-auth-reader"]),
    (.clusterRoles, ["system:coredns"]),
  ]
  private static let leaderLeases: Set<String> = [
    "kube-controller-manager", "kube-scheduler", "k3s", "k3s-etcd", "k3s-cloud-controller-manager",
  ]

  mutating func dropComponents(_ source: SourceConfiguration) {
    reportAddons()
    var dropped: [JSONValue] = []
    for (resource, names) in Self.components {
      dropped += objects.remove(resource) {
        names.contains($0.meta.name) && ["", systemNamespace].contains($0.meta.namespace)
          && !$0.meta.isFromHelm
      }
    }
    dropped += dropK3sObjects() + dropKubeadmObjects()
    // A customized Corefile stays as the record of what the user has to carry over.
    if source.corefile.unconverted.isEmpty {
      dropped += objects.remove(.configMaps) {
        $0.meta.name == "coredns" && $0.meta.namespace == systemNamespace && !$0.meta.isFromHelm
      }
    }
    dropped += dropReferences(to: dropped)
    dropDependents(of: dropped)
    report.add(
      .leftOut, "components", dropped.titles.sorted(),
      "Components that Taffrail replaces, with their pods.")
    reportAdditions(to: dropped)
    dropStaticPods()
    dropServerState()
  }

  private mutating func reportAddons() {
    let packaged = K3s.replacedAddons.union(K3s.packagedAddons)
    report.add(
      .actions, "addons", objects[.addons].filter { !packaged.contains($0.meta.name) }.titles,
      "The objects of these k3s manifests are kept. To keep applying the files, copy them from "
        + "/var/lib/rancher/k3s/server/manifests to /var/lib/taffrail/manifests.")
  }

  private mutating func dropK3sObjects() -> [JSONValue] {
    var dropped: [JSONValue] = []
    for resource in objects.resources where resource.group == K3s.group {
      objects.remove(resource) { _ in true }
    }
    dropped += objects.remove(.definitions) {
      ApiextensionsV1.CustomResourceDefinition($0).spec.group == K3s.group
    }
    objects.remove(.apiServices) { $0.meta.name.hasSuffix(".\(K3s.group)") }
    dropped += objects.remove(.daemonSets) { $0.meta.label(K3s.serviceLabel) != nil }
    dropped += objects.remove(.secrets) {
      $0.meta.namespace == systemNamespace && $0.meta.name.hasSuffix(".node-password.k3s")
    }
    // An unfinished Job would install or uninstall its chart, with a cluster-admin account.
    for resource in [GroupVersionResource.jobs, .serviceAccounts] {
      dropped += objects.remove(resource) {
        K3s.owner(of: $0, kind: "HelmChart") != nil
          || $0.meta.label(K3s.chartLabel) != nil
      }
    }
    let access: [GroupVersionResource] = [.clusterRoles, .clusterRoleBindings, .roleBindings]
    for resource in access {
      dropped += objects.remove(resource) { object in
        guard let addon = K3s.owner(of: object, kind: "Addon") else { return false }
        return K3s.replacedAddons.contains(addon) || addon == "local-storage"
      }
    }
    return dropped
  }

  private mutating func dropKubeadmObjects() -> [JSONValue] {
    let access: [GroupVersionResource] = [
      .roles, .roleBindings, .clusterRoles, .clusterRoleBindings,
    ]
    return access.flatMap { objects.remove($0) { $0.meta.name.hasPrefix("kubeadm:") } }
      + objects.remove(.configMaps) {
        $0.meta.name == "cluster-info" && $0.meta.namespace == "kube-public"
      }
  }

  /// Drops the APIServices of dropped Services, and the bindings of dropped ServiceAccounts, which
  /// would grant their permissions to the next account of that name.
  private mutating func dropReferences(to dropped: [JSONValue]) -> [JSONValue] {
    let titles = Set(dropped.titles)
    func isDropped(_ kind: String, _ reference: JSONValue?) -> Bool {
      let parts = ["namespace", "name"].map { reference?[$0]?.stringValue ?? "" }
      return titles.contains("\(kind) \(parts[0])/\(parts[1])")
    }
    objects.remove(.endpoints) { isDropped("Service", $0.meta.json) }
    var references = objects.remove(.apiServices) { isDropped("Service", $0.at("spec", "service")) }
    for resource in [GroupVersionResource.clusterRoleBindings, .roleBindings] {
      references += objects.remove(resource) { binding in
        let subjects = binding["subjects"]?.arrayValue ?? []
        return !subjects.isEmpty
          && subjects.allSatisfy { isDropped($0["kind"]?.stringValue ?? "", $0) }
      }
    }
    return references
  }

  /// Drops the objects that built-in controllers made for dropped ones. Other dependents stay.
  private mutating func dropDependents(of dropped: [JSONValue]) {
    var owners = Set(dropped.map(\.meta.uid))
    let made: [GroupVersionResource] = [.replicaSets, .controllerRevisions, .endpointSlices, .pods]
    for resource in made {
      let removed = objects.remove(resource) {
        $0.meta.controller.map { owners.contains($0.uid) } ?? false
      }
      owners.formUnion(removed.map(\.meta.uid))
    }
    // The local-path provisioner's helpers create and delete directories.
    objects.remove(.pods) {
      $0.meta.namespace == systemNamespace && $0.meta.name.hasPrefix("helper-pod-")
        && CoreV1.Pod($0).spec.serviceAccountName == "local-path-provisioner-service-account"
    }
  }

  private mutating func dropStaticPods() {
    let mirrors = objects.remove(.pods) { $0.meta.isMirrorPod }
    let isControlPlane: (JSONValue) -> Bool = { $0.meta.label("tier") == "control-plane" }
    report.add(
      .leftOut, "control-plane", mirrors.filter(isControlPlane).titles, "Control plane pods.")
    report.add(
      .actions, "static-pods", mirrors.filter { !isControlPlane($0) }.titles,
      "Static pods are files on their hosts, and are not imported. Recreate those that you need.")
    findings += mirrors.filter { !isControlPlane($0) }.map {
      Finding(
        .harm, .podsNotReplaced, Subject(.pods, namespace: $0.meta.namespace, name: $0.meta.name),
        "is a static pod, which does not move; put its file into a new staticPodPath")
    }
  }

  private mutating func dropServerState() {
    objects.remove(.leases) { lease in
      lease.meta.namespace == "kube-node-lease"
        || lease.meta.namespace == systemNamespace
          && (Self.leaderLeases.contains(lease.meta.name)
            || lease.meta.label("apiserver.kubernetes.io/identity") != nil)
    }
    dropRecreated(.endpoints) { $0.meta.namespace == "default" && $0.meta.name == "kubernetes" }
    dropRecreated(.endpointSlices) {
      $0.meta.namespace == "default" && $0.meta.label("kubernetes.io/service-name") == "kubernetes"
    }
    dropRecreated(.apiServices) {
      $0.meta.label("kube-aggregator.kubernetes.io/automanaged") == "onstart"
    }
    for resource in GroupVersionResource.flowControl {
      dropRecreated(resource) { $0.meta.annotation("apf.kubernetes.io/autoupdate-spec") == "true" }
    }
    report.add(
      .leftOut, "server-state",
      "Events, the Leases of nodes and of the control plane, the endpoints of the Service "
        + "kubernetes, and the default APIServices and flow control objects.")
  }

  private mutating func dropRecreated(
    _ resource: GroupVersionResource, where isDropped: (JSONValue) -> Bool
  ) {
    markRecreated(objects.remove(resource, where: isDropped), of: resource)
  }
}
