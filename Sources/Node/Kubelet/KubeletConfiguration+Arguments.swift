import ClusterConfiguration
import KubernetesCore
import PodNetwork

extension KubeletConfiguration {
  /// The arguments that give `taffrail kubelet` this configuration. A flag overrides the file, so
  /// one that would repeat the file is omitted.
  public var arguments: [String] {
    let disabled = disabledServices.map(\.rawValue).sorted()
    let impliedResolver = file?.resolverPath ?? ResolverConfiguration.path
    let options: [(name: String, value: String?)] = [
      ("--name", nodeName),
      ("--address", addresses.joined(separator: ",")),
      ("--port", String(port)),
      ("--kubeconfig", kubeconfig),
      ("--root", rootDirectory),
      ("--advertised-root", advertisedRoot),
      ("--runtime", runtimeEndpoint),
      ("--cgroup-root", cgroupRoot),
      ("--serving-cert", servingCertificate),
      ("--serving-key", servingKey),
      ("--client-ca", clientAuthority),
      ("--node-labels", labels.isEmpty ? nil : Self.list(labels, joinedBy: "=")),
      ("--config", file?.path),
      ("--register-with-taints", taints == file?.taints ?? [] ? nil : Self.list(taints)),
      ("--disable", disabled.isEmpty ? nil : disabled.joined(separator: ",")),
      ("--cloud-provider", usesExternalCloudProvider ? "external" : nil),
      ("--provider-id", providerID == file?.providerID ?? "" ? nil : providerID),
      ("--network-encryption", networkEncryption == .none ? nil : networkEncryption.rawValue),
      ("--dns-upstreams", dns.upstreams.isEmpty ? nil : DNSSettings.text(dns.upstreams)),
      ("--dns-stub-domains", dns.stubDomains.isEmpty ? nil : DNSSettings.text(dns.stubDomains)),
      ("--dns-hosts", dns.hosts.isEmpty ? nil : DNSSettings.text(dns.hosts)),
      ("--max-pods", maximumPods == file?.maximumPods ? nil : String(maximumPods)),
      ("--pod-cidr", podRange.isEmpty ? nil : podRange),
      ("--cluster-cidr", clusterPodRange),
      ("--service-cidr", network?.serviceRanges.description),
      ("--cni-dir", network?.cniDirectory),
      ("--cni-network", network?.cniNetwork),
      ("--cni-ipam-dir", network?.ipamDirectory),
      ("--kernel-settings-file", network?.kernelSettingsFile),
      ("--cluster-dns", clusterDNS),
      ("--cluster-domain", clusterDomain),
      // Without this flag, the kubelet looks for the upstream list of a resolver on loopback.
      ("--resolv-conf", resolverPath == impliedResolver ? nil : resolverPath),
      ("--kube-reserved", Self.list(kubeReserved, overriding: file?.kubeReserved)),
      ("--system-reserved", Self.list(systemReserved, overriding: file?.systemReserved)),
      // The default thresholds have caps, which the flag cannot express.
      (
        "--eviction-hard",
        evictionThresholds == file?.evictionThresholds ?? .standard
          ? nil : Self.list(evictionThresholds.upstream, joinedBy: "<")
      ),
    ]
    return options.flatMap { option in option.value.map { [option.name, $0] } ?? [] }
      + (servesDNS ? ["--serve-dns"] : [])
  }

  private static func list(_ taints: [CoreV1.Taint]) -> String {
    taints.map { "\($0.key)\($0.value.isEmpty ? "" : "=")\($0.value):\($0.effect)" }
      .joined(separator: ",")
  }

  private static func list(
    _ reservation: ResourceReservation, overriding file: ResourceReservation?
  )
    -> String?
  {
    reservation == file ?? ResourceReservation()
      ? nil : list(reservation.amounts.mapValues(\.description), joinedBy: "=")
  }

  private static func list(_ pairs: [String: String], joinedBy separator: String) -> String {
    pairs.map { $0.key + separator + $0.value }.sorted().joined(separator: ",")
  }
}
