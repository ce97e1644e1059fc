import APIRegistry
import ClusterChecks
import ClusterConfiguration
import JSONDocument
import KubernetesCore

/// Derives the cluster settings under which the source's workloads behave as before.
struct SettingsDetector {
  /// Prefixes of API server flags that refer to files or services outside the cluster's objects.
  private static let accessFlags: [String] = [
    "admission-control-config-file", "audit-", "authentication-", "authorization-config",
    "authorization-webhook-", "oidc-", "token-auth-file",
  ]

  let source: SourceConfiguration
  /// The objects with and without the components that Taffrail replaces.
  let original: ObjectSet
  let remaining: ObjectSet
  var report: ImportReport
  private var cluster: ClusterSettings = ClusterSettings(settings: .hostDefaults)

  init(source: SourceConfiguration, original: ObjectSet, remaining: ObjectSet, report: ImportReport)
  {
    self.source = source
    self.original = original
    self.remaining = remaining
    self.report = report
  }

  mutating func detect(_ options: ImportedCluster.Options, usesServiceLB: Bool) throws
    -> ClusterSettings
  {
    try detectRanges(options)
    let issuer =
      source["service-account-issuer"] ?? options.issuer.map { ($0, "the OpenID configuration") }
    let prefix = "https://kubernetes.default.svc."
    let issuerDomain = issuer.flatMap { issuer -> SourceConfiguration.Evidence? in
      guard issuer.value.hasPrefix(prefix) else { return nil }
      return (String(issuer.value.dropFirst(prefix.count).prefix { $0 != "," }), "the token issuer")
    }
    var found: [(key: String, evidence: SourceConfiguration.Evidence?)] = [
      ("clusterDomain", source["cluster-domain"] ?? issuerDomain ?? ("cluster.local", "assumed")),
      ("serviceAccountIssuer", issuer), ("disable", disabledParts()),
      ("loadBalancer", loadBalancer(usesServiceLB: usesServiceLB)),
    ]
    if source["flannel-backend"]?.value.hasPrefix("wireguard") == true {
      found.append(("networkEncryption", ("wireguard", "the arguments of k3s")))
    }
    // The built-in provisioner would add a default class, and claims would no longer bind to
    // prepared volumes.
    if remaining[.storageClasses].isEmpty {
      found.append(("controllers", ("-local-path", "the source has no StorageClass")))
    }
    found.append(("nodePortRange", source["service-node-port-range"] ?? inferNodePorts()))
    let corefile = source.corefile
    for (key, entries) in [
      ("dns.upstreams", corefile.upstreams), ("dns.stubDomains", corefile.stubDomains),
      ("dns.hosts", corefile.hosts),
    ] where !entries.isEmpty {
      found.append((key, (entries.joined(separator: ","), "the Corefile")))
    }
    for (key, value) in options.overrides {
      try cluster.settings.set(key, to: value)
      report.settings.append(ImportReport.Setting(key: key, value: value, origin: "--set"))
    }
    _ = try cluster.settingsText()
    for case (let key, let evidence?) in found
    where !options.overrides.contains(where: { $0.key == key }) {
      apply(evidence, to: key)
    }
    reportRemainder()
    return cluster
  }

  private mutating func detectRanges(_ options: ImportedCluster.Options) throws {
    let detector = RangeDetector(source: source, objects: original)
    let services = try detector.serviceRanges(given: options.serviceRanges)
    let pods = try detector.podRanges(given: options.podRanges, services: services.ranges)
    (cluster.podRanges, cluster.serviceRanges) = (pods.ranges, services.ranges)
    do { _ = try cluster.settingsText() } catch {
      throw ImportError(
        "\(error)\nPass ranges that hold the addresses in use with --pod-range and --service-range."
      )
    }
    for (key, result) in [("podRange", pods), ("serviceRange", services)] {
      report.settings.append(
        ImportReport.Setting(key: key, value: "\(result.ranges)", origin: result.origin))
    }
    report.add(
      .actions, "inferred-ranges",
      report.settings.filter { $0.origin == RangeDetector.inferred }.map {
        "\($0.key) \($0.value)"
      },
      "The source does not state these ranges, and they cannot change after the restore. If they "
        + "are wrong, import again with --pod-range or --service-range.")
  }

  /// A value that Taffrail rejects is reported, and leaves the default.
  private mutating func apply(_ evidence: SourceConfiguration.Evidence, to key: String) {
    var changed = cluster
    do {
      try changed.settings.set(key, to: evidence.value)
      _ = try changed.settingsText()
      cluster = changed
      report.settings.append(
        ImportReport.Setting(key: key, value: evidence.value, origin: evidence.origin))
    } catch {
      report.add(
        .actions, "rejected-setting", ["\(error)"],
        "\(key) keeps its default, because Taffrail rejects \(evidence.value) from "
          + "\(evidence.origin). Choose a value with --set.")
    }
  }

  private func inferNodePorts() -> SourceConfiguration.Evidence {
    let usual = NetworkSettings().nodePorts
    let ports = remaining[.services].flatMap { CoreV1.Service($0).spec.ports }
      .compactMap { $0.nodePort.map(Int.init) }.filter { $0 > 0 }
    let ends = ports + [usual.lowerBound, usual.upperBound]
    return (
      "\(ends.min() ?? 0)-\(ends.max() ?? 0)",
      ports.allSatisfy(usual.contains) ? "assumed" : "inferred from the node ports in use"
    )
  }

  /// Without ServiceLB, the built-in load balancer would open ports that were closed.
  private func loadBalancer(usesServiceLB: Bool) -> SourceConfiguration.Evidence? {
    let isInUse = remaining[.services].contains { CoreV1.Service($0).spec.type == "LoadBalancer" }
    return usesServiceLB || !isInUse && !source.isK3s
      ? nil : ("false", "the source does not use k3s's ServiceLB")
  }

  /// Returns the built-in network parts that the user has replaced or turned off.
  private mutating func disabledParts() -> SourceConfiguration.Evidence? {
    var parts: Set<NodeServiceName> = []
    let plugins = remaining[.daemonSets].filter {
      NetworkPlugins.enforcesPolicies[$0.meta.name] != nil
    }
    if !plugins.isEmpty || source.isK3s && !source.embedsFlannel { parts.insert(.network) }
    if plugins.contains(where: { NetworkPlugins.enforcesPolicies[$0.meta.name] == true })
      || source.isSet("disable-network-policy")
    {
      parts.insert(.networkPolicy)
    } else if !plugins.isEmpty, !source.isK3s {
      report.add(
        .actions, "network-policies", remaining[.networkPolicies].titles,
        "Taffrail enforces these NetworkPolicies, which the source's CNI plugin may have ignored. "
          + "Review them with `taffrail check -A --backup FILE`.")
    }
    let isProxyReplaced = remaining[.configMaps].contains {
      $0.meta.name == "cilium-config"
        && ["true", "strict"].contains(CoreV1.ConfigMap($0).data["kube-proxy-replacement"])
    }
    if isProxyReplaced || source.isSet("disable-kube-proxy")
      || remaining.object(.daemonSets, "kube-proxy", in: systemNamespace) != nil
    {
      parts.insert(.serviceProxy)
    }
    if dnsAddressHolder.map(Self.servesDNS) == true { parts.insert(.dns) }
    report.add(
      .actions, "network-plugin", plugins.titles,
      "The CNI plugin stays, and the built-in network is disabled. If the plugin's configuration "
        + "names an API server, change that to 127.0.0.1:6443.")
    return parts.isEmpty ? nil : (NodeServiceName.text(parts), "the source's network add-ons")
  }

  /// The Service that has the address to which pods send their queries.
  private var dnsAddressHolder: JSONValue? {
    let address = "\(cluster.dnsServiceAddress)"
    return remaining[.services].first { Allocations.clusterAddresses(of: $0).contains(address) }
  }

  private static func servesDNS(_ service: JSONValue) -> Bool {
    CoreV1.Service(service).spec.ports.contains { $0.port == 53 }
  }

  /// Reports the configuration that no setting carries over.
  private mutating func reportRemainder() {
    let range = cluster.settings.network.nodePorts
    let outside = remaining[.services].filter { service in
      CoreV1.Service(service).spec.ports.contains { port in
        port.nodePort.map { $0 > 0 && !range.contains(Int($0)) } ?? false
      }
    }
    report.add(
      .actions, "node-ports", outside.titles,
      "These Services keep node ports outside nodePortRange, and could not be created again.")
    let address = "\(cluster.dnsServiceAddress)"
    if let holder = dnsAddressHolder, !Self.servesDNS(holder) {
      report.add(
        .actions, "dns-address-taken", [holder].titles,
        "Cluster DNS needs \(address), which this Service has. Recreate the Service with another "
          + "cluster IP and import again, or pods cannot resolve names.")
    }
    let former = original.object(.services, "kube-dns", in: systemNamespace)
    if let former = former.flatMap(Allocations.clusterAddress), former != address {
      report.add(
        .actions, "dns-address",
        "Cluster DNS moves from \(former) to \(address). Update any configuration that names it.")
    }
    report.add(
      .changed, "dns-hosts", source.corefile.addedHosts,
      "These lines were added to CoreDNS's NodeHosts. They move to dns.hosts, unless --set replaces it."
    )
    report.add(
      .leftOut, "node-names", source.corefile.nodeNames.sorted(),
      "The names of nodes in CoreDNS's NodeHosts. If pods use one that your resolvers lack, add it to dns.hosts."
    )
    report.add(
      .actions, "corefile", source.corefile.unconverted,
      "The built-in DNS has no counterpart of these CoreDNS directives. Their ConfigMaps are kept; "
        + "use the dns settings, or run CoreDNS with --disable dns.")
    report.add(
      .actions, "server-flags",
      source.flags.keys.filter { Self.accessFlags.contains(where: $0.hasPrefix) }
        // The controller manager's own credentials.
        .filter { $0 != "authentication-kubeconfig" }.sorted().map { "--\($0)" },
      "These flags of the API server are not imported. Restore with the settings "
        + "authenticationConfig, audit and podSecurity in their place.")
  }
}
