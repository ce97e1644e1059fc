import KubernetesCore

extension CoreV1.Pod {
  /// The addresses in the status: `podIPs`, or `podIP` if that list is empty.
  var reportedAddresses: [String] {
    let all = status.podIPs.map(\.ip)
    return all.isEmpty ? [status.podIP].filter { !$0.isEmpty } : all
  }
}
