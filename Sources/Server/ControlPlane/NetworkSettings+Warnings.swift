import ClusterConfiguration

extension NetworkSettings {
  /// One line for each valid combination in which a built-in part loses a function.
  var warnings: [String] {
    var lines: [String] = []
    if disabled.contains(.networkPolicy), !disabled.contains(.dns) {
      lines.append(
        "the built-in DNS has no pods, so an egress rule for k8s-app=kube-dns admits no queries if "
          + "an add-on enforces NetworkPolicies; in that case disable dns too and run CoreDNS")
    }
    if disabled.contains(.dns), dns != DNSSettings() {
      lines.append(
        "ignoring the dns settings, because the built-in DNS is disabled; configure its replacement"
      )
    }
    return lines
  }
}
