import KubernetesCore
import PodNetwork

extension KubeletConfiguration {
  /// The arguments that give `taffrail kubelet` this configuration.
  public var arguments: [String] {
    let options: [(name: String, value: String?)] = [
      ("--name", nodeName),
      ("--address", address),
      ("--port", String(port)),
      ("--kubeconfig", kubeconfig),
      ("--root", rootDirectory),
      ("--runtime", runtimeEndpoint),
      ("--cgroup-root", cgroupRoot),
      ("--serving-cert", servingCertificate),
      ("--serving-key", servingKey),
      ("--client-ca", clientAuthority),
      ("--node-labels", labels.isEmpty ? nil : Self.list(labels, joinedBy: "=")),
      ("--max-pods", String(maximumPods)),
      ("--pod-cidr", podRange.isEmpty ? nil : podRange),
      ("--cluster-cidr", clusterPodRange),
      ("--service-cidr", network?.serviceRange.description),
      ("--cni-dir", network?.cniDirectory),
      ("--cni-network", network?.cniNetwork),
      ("--cni-ipam-dir", network?.ipamDirectory),
      ("--kernel-settings-file", network?.kernelSettingsFile),
      ("--cluster-dns", clusterDNS),
      ("--cluster-domain", clusterDomain),
      // Without this flag, the kubelet looks for the upstream list of a resolver on loopback.
      ("--resolv-conf", resolverPath == ResolverConfiguration.path ? nil : resolverPath),
      ("--kube-reserved", Self.list(kubeReserved)),
      ("--system-reserved", Self.list(systemReserved)),
      // The default thresholds have caps, which the flag cannot express.
      (
        "--eviction-hard",
        evictionThresholds == .standard
          ? nil : Self.list(evictionThresholds.upstream, joinedBy: "<")
      ),
    ]
    return options.flatMap { option in option.value.map { [option.name, $0] } ?? [] }
      + (servesDNS ? ["--serve-dns"] : [])
  }

  private static func list(_ reservation: ResourceReservation) -> String? {
    reservation.amounts.isEmpty
      ? nil : list(reservation.amounts.mapValues(\.description), joinedBy: "=")
  }

  private static func list(_ pairs: [String: String], joinedBy separator: String) -> String {
    pairs.map { $0.key + separator + $0.value }.sorted().joined(separator: ",")
  }
}
