import KubernetesCore

/// A pod's /etc/hosts. Pure.
enum HostsFile {
  /// The first line of a file with the pod's own address. Programs and upstream's tests look for
  /// it.
  static let header = "# Kubernetes-managed hosts file."

  /// - Parameter machine: the node's file, which a pod in the node's network has, too.
  static func text(_ pod: CoreV1.Pod, names: PodHostname, addresses: [String], machine: String)
    -> String
  {
    let aliases = (pod.json.at("spec", "hostAliases")?.arrayValue ?? []).map { alias in
      let names = alias.texts("hostnames").joined(separator: "\t")
      return "\(alias["ip"]?.stringValue ?? "")\t\(names)\n"
    }
    var text: String
    if pod.usesHostNetwork {
      text = "# Kubernetes-managed hosts file (host network).\n" + machine
    } else {
      let own = names.domain.isEmpty ? names.host : "\(names.full)\t\(names.host)"
      text = """
        \(header)
        127.0.0.1\tlocalhost
        ::1\tlocalhost ip6-localhost ip6-loopback
        fe00::0\tip6-localnet
        fe00::0\tip6-mcastprefix
        fe00::1\tip6-allnodes
        fe00::2\tip6-allrouters

        """
      text += addresses.map { "\($0)\t\(own)\n" }.joined()
    }
    if !aliases.isEmpty {
      text += "\n# Entries added by HostAliases.\n" + aliases.joined()
    }
    return text
  }
}
