import ClusterChecks
import ClusterConfiguration
import JSONDocument
import KubernetesCore

// The limits of k3s's ServiceLB, and the addresses at which hosts and Services are reached.
extension Conversion {
  /// Gives Nodes and Services the labels and source ranges with which ServiceLB's limits stay.
  mutating func convertLoadBalancerLimits() {
    let serviceLB = ServiceLB(nodes: objects[.nodes])
    let label = LoadBalancerMember.poolLabel
    let excluded = objects.edit(.nodes, as: CoreV1.Node.self) { node in
      if !serviceLB.isEnabled(on: node) {
        node.metadata.labels[LoadBalancerMember.exclusionLabel] = "true"
      }
    }
    if serviceLB.selectsNodes {
      report.add(
        .actions, "load-balancer-nodes",
        objects[.nodes].filter { serviceLB.isEnabled(on: CoreV1.Node($0)) }.titles,
        "ServiceLB used only these nodes. A node that joins later also serves load balancers, "
          + "until you label it \(LoadBalancerMember.exclusionLabel).")
    }
    report.add(
      .changed, "excluded-nodes", excluded.titles,
      "ServiceLB did not use these nodes, so they get the label \(LoadBalancerMember.exclusionLabel)."
    )
    func addPool(to object: inout JSONValue) {
      guard object.meta.label(label) == nil, let pool = serviceLB.pool(of: object) else { return }
      object.meta.labels[label] = pool
    }
    let services = objects.edit(.services) {
      if ServiceLB.handles(CoreV1.Service($0)) { addPool(to: &$0) }
    }
    let nodes = objects.edit(.nodes, addPool)
    report.add(
      .actions, "load-balancer-pools", (services + nodes).titles,
      "These objects keep their pool through the label \(label). Add it to your manifests, or a "
        + "Service that is created again is served outside its pool.")
    let guarded = objects.edit(.services, as: CoreV1.Service.self) { service in
      let ranges = ServiceLB.sourceRanges(of: service)
      if ServiceLB.handles(service), !ranges.isEmpty {
        service.spec.loadBalancerSourceRanges = ranges
      }
    }
    report.add(
      .actions, "source-ranges", guarded.titles,
      "Taffrail ignores the annotation load-balancer-source-ranges, so these Services get its "
        + "ranges as spec.loadBalancerSourceRanges. Do the same in your manifests.")
  }

  private var hasLoadBalancers: Bool {
    objects[.services].contains { ServiceLB.handles(CoreV1.Service($0)) }
  }

  /// Reports the differences from ServiceLB in the addresses that are served and published.
  mutating func reportLoadBalancerAddresses(_ hosts: [PlannedHost]) {
    guard hasLoadBalancers else { return }
    let unserved = Set(hosts.flatMap(\.addresses.alternativeNames))
      .subtracting(hosts.flatMap { $0.clusterAddresses + $0.addresses.external })
      .filter(HostAddresses.isValidExternal).sorted()
    report.add(
      .actions, "external-addresses",
      "ServiceLB served every address of a host. If clients use a public or floating one that no Node shows"
        + (unserved.isEmpty ? "" : ", such as \(listed(unserved))")
        + ", add it to node-external-ip in the options.yaml of its hosts.")
  }

  /// A finding for each ExternalDNS that publishes all addresses of a load balancer.
  var externalDNSFindings: [Finding] {
    guard hasLoadBalancers else { return [] }
    return objects[.deployments].compactMap { object in
      let publishesAll = AppsV1.Deployment(object).spec.template.spec.containers.contains {
        $0.image.contains("external-dns") && !$0.args.contains { $0.contains("target-net") }
      }
      guard publishesAll else { return nil }
      return Finding(
        .unknown, .portExposed,
        Subject(.deployments, namespace: object.meta.namespace, name: object.meta.name),
        "may put the nodes' internal addresses into DNS, because load balancers now publish them "
          + "too; give it --exclude-target-net")
    }
  }

  /// Finds the hosts that k3s connects by other means than their internal addresses.
  mutating func findHostsBehindNAT(_ hosts: [PlannedHost], source: SourceConfiguration) {
    guard hosts.count > 1 else { return }
    for host in hosts {
      let own = listed(host.clusterAddresses)
      let tunnel = host.node.metadata.annotation("flannel.alpha.coreos.com/public-ip-overwrite")
      let subject = Subject(.nodes, namespace: "", name: host.name)
      let accept = "pass --accept \(Finding.Kind.hostUnreachable.rawValue):\(subject)"
      let cause: String
      if source.usesVPN(on: host.name) {
        cause =
          "k3s starts its VPN (--vpn-auth), and Taffrail does not; start it at boot and \(accept)"
      } else if source.isSet("flannel-external-ip") && !host.addresses.external.isEmpty
        || source.embedsFlannel && tunnel.map(host.clusterAddresses.contains) == false
      {
        cause =
          "k3s connects it at an external address (--flannel-external-ip), and Taffrail does not; "
          + "if the other hosts reach \(own) without NAT, \(accept); otherwise run a VPN and put its "
          + "addresses into options.yaml"
      } else {
        continue
      }
      findings.append(
        Finding(
          .unknown, .hostUnreachable, subject,
          "\(cause) (Docs/operate/network-encryption.md#hosts-behind-nat)"))
    }
  }
}
