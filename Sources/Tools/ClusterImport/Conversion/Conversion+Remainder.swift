import ClusterChecks
import JSONDocument
import KubernetesCore

// The report's account of the source's configuration that does not move.
extension Conversion {
  /// The flags that become settings or host options, or whose effect is in the objects.
  private static let usedFlags: Set<String> = [
    "cluster-cidr", "cluster-domain", "disable-kube-proxy", "disable-network-policy",
    "https-listen-port", "kubelet-arg", "node-external-ip", "node-ip", "node-label", "node-name",
    "node-taint",
    "resolv-conf", "secure-port", "service-account-issuer", "service-cidr",
    "service-cluster-ip-range", "service-node-port-range", "tls-san",
  ]
  /// The flags that are used only with certain values.
  private static let usedValues: [String: Set<String>] = [
    "disable": ["servicelb", "traefik", "runtimes"],
    "flannel-backend": ["vxlan", "none", "wireguard", "wireguard-native"],
  ]
  /// The field managers of k3s, kubeadm and the control plane.
  private static let systemManagers: [String] = [
    "deploy@", "k3s", "kubeadm", "kube-", "kubelet", "helm-controller",
  ]

  mutating func reportHosts(_ hosts: [PlannedHost], options: ImportedCluster.Options) {
    let lines = hosts.map { host in
      var parts = [
        host.name == hosts.first?.name ? "init" : host.isServer ? "join as a server" : "join"
      ]
      parts += host.clusterAddresses.map { "address \($0)" }
      parts += host.addresses.external.map { "node-external-ip \($0)" }
      parts += host.addresses.alternativeNames.map { "san \($0)" }
      if let pods = host.node.status.capacity["pods"] { parts.append("maxPods \(pods)") }
      return "\(host.name): \(parts.joined(separator: ", "))"
    }
    report.add(
      .actions, "host-files", lines,
      "Copy \(options.hostDirectory)/NODE to \(PlannedHost.directory) on each host, and pass "
        + "--options-file \(PlannedHost.directory)/options.yaml to init or join. Otherwise the host "
        + "gets Taffrail's default address, pod limit and reservations. The files hold join tokens."
    )
    report.add(
      .actions, "unread-kubelets",
      hosts.filter { options.kubelets[$0.name] == nil }.map(\.node.json).titles,
      "These kubelets did not serve /configz, so their kubelet.yaml lacks any setting that only a "
        + "file on the host had.")
  }

  /// Lists flags by name, because a value may be a credential.
  mutating func reportUnusedFlags(_ source: SourceConfiguration, hosts: [PlannedHost]) {
    func unused(_ flags: [SourceConfiguration.Flag]) -> [String] {
      flags.filter { !Self.usedFlags.contains($0.name) }.flatMap { name, value -> [String] in
        if let used = Self.usedValues[name] {
          return [(name, value)].items(of: name).filter { !used.contains($0) }.map {
            "--\(name)=\($0)"
          }
        }
        guard name.hasSuffix("-arg") else { return [(name.count == 1 ? "-" : "--") + name] }
        let inner = SourceConfiguration.split(value).name
        return name == "kube-apiserver-arg" && Self.usedFlags.contains(inner)
          ? [] : ["--\(name)=\(inner)"]
      }
    }
    var lists = source.componentFlags.mapValues(unused).merging(
      source.unusedFields, uniquingKeysWith: +)
    lists["ConfigMap kubelet-config"] = KubeletSettings.unusedFields(
      of: source.kubeletConfiguration)
    for host in hosts {
      lists["Node \(host.name)"] =
        unused(source.nodeFlags[host.name] ?? []) + host.kubelet.unused
        + host.rejected
        + (source.nodeVariables[host.name] ?? [])
    }
    let origins = Dictionary(grouping: lists.keys.sorted()) { Set(lists[$0] ?? []).sorted() }
    report.add(
      .leftOut, "flags",
      origins.filter { !$0.key.isEmpty }.map {
        "\($1.joined(separator: ", ")): \($0.joined(separator: ", "))"
      }.sorted(),
      "Flags and settings of the source that were not used. Set the equivalents of those that you need."
    )
  }

  /// Lists k3s's labels and annotations that lose their effect, by key: a value may be a credential.
  mutating func reportUnusedMetadata(_ source: SourceConfiguration, usesServiceLB: Bool) {
    var used: Set<String> = [K3s.argumentsAnnotation, "k3s.io/internal-ip", "k3s.io/external-ip"]
    if usesServiceLB, ServiceLB(nodes: objects[.nodes]).selectsNodes {
      used.formUnion([ServiceLB.enableLabel, ServiceLB.poolLabel])
    }
    func isUnused(_ entry: (key: String, value: String)) -> Bool {
      let domain = "." + entry.key.prefix { $0 != "/" }
      return [".k3s.io", ".k3s.cattle.io"].contains(where: domain.hasSuffix)
        && !used.contains(entry.key)
        || source.embedsFlannel && domain == ".flannel.alpha.coreos.com"
        || Self.instanceTypeLabels.contains(entry.key) && entry.value == "k3s"
    }
    var holders: [String: [JSONValue]] = [:]
    for object in objects.resources.flatMap({ objects[$0] }) {
      for (kind, entries) in [
        ("label", object.meta.labels), ("annotation", object.meta.annotations),
      ] {
        for key in entries.dictionary.filter(isUnused).keys {
          holders["\(kind) \(key)", default: []].append(object)
        }
      }
    }
    report.add(
      .leftOut, "k3s-metadata",
      holders.map { "\($0) on \(counted($1.count, "object")): \(listed($1.titles))" }.sorted(),
      "Labels and annotations of k3s that are removed or have no effect.")
  }

  /// Returns the field managers other than the cluster's own programs.
  static func userEntries(of meta: MetaV1.ObjectMeta) -> [MetaV1.ManagedFieldsEntry] {
    meta.managedFields.filter {
      $0.subresource != "status" && !systemManagers.contains(where: $0.manager.hasPrefix)
    }
  }

  /// Lists the fields of `dropped` that users have written.
  mutating func reportAdditions(to dropped: [JSONValue]) {
    func paths(_ fields: JSONValue?, depth: Int) -> [String] {
      guard depth > 0 else { return [] }
      return (fields?.objectValue ?? [:]).filter {
        $0.0 != "." && !$0.0.hasSuffix("/last-applied-configuration")
      }.flatMap { key, children in
        let name = key.hasPrefix("f:") ? ".\(key.dropFirst(2))" : "[\(key.dropFirst(2))]"
        let rest = paths(children, depth: depth - 1)
        return rest.isEmpty ? [name] : rest.map { name + $0 }
      }
    }
    let lines = zip(dropped, dropped.titles).flatMap { object, title in
      Self.userEntries(of: object.meta).map { entry in
        // As much detail as fits a few lines.
        let lists = (2...8).reversed().lazy.map { paths(entry.fieldsV1, depth: $0) }
        let fields = lists.first { $0.count <= 8 } ?? lists.last ?? []
        return "\(title): \(entry.manager) set \(fields.sorted().joined(separator: ", "))"
      }
    }
    report.add(
      .leftOut, "additions", lines.sorted(), "Your own changes to the components that are left out."
    )
  }
}
