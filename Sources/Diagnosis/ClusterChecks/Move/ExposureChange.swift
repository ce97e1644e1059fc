import ClusterConfiguration
import JSONDocument
import KubernetesCore

/// Reports the clients that a Service loses and gains in a move. Pure.
struct ExposureChange {
  private let subject: Subject
  private let model: ExposureModel
  private let old: CoreV1.Service
  private let new: CoreV1.Service
  private let before: Exposure
  private let after: Exposure

  /// - Parameter endpointNodes: The source's nodes with a ready endpoint of the Service.
  init(
    from old: CoreV1.Service, to new: CoreV1.Service, endpointNodes: Set<String>,
    model: ExposureModel
  ) {
    subject = Subject(.services, namespace: new.metadata.namespace, name: new.metadata.name)
    (self.old, self.new, self.model) = (old, new, model)
    (before, after) = (model.before(old, endpointNodes: endpointNodes), model.after(new))
  }

  var findings: [Finding] {
    let (lost, gained) = (
      Self.excess(of: before, over: after), Self.excess(of: after, over: before)
    )
    return losses(lost.filter { !$0.isNodePort }) + gains(gained.filter { !$0.isNodePort })
      + finding(
        new.spec.type == "NodePort" ? .harm : .warning, .portRemoved, "node ports",
        lost.filter { $0.isNodePort && $0.address != nil }, "closes",
        "node ports are open only in the Service's pool, so move their clients there")
      + finding(
        severity(ofGain: gained.filter(\.isNodePort)), .portExposed, "node ports",
        gained.filter(\.isNodePort), "opens",
        "Taffrail has no nodePortAddresses, so use a firewall or the label \(LoadBalancerMember.poolLabel)"
      )
  }

  /// Returns the frontends at which `left` admits a client that `right` does not.
  private static func excess(of left: Exposure, over right: Exposure) -> [Frontend] {
    left.compactMap { frontend, clients in
      let others = right[frontend] ?? []
      return clients.allSatisfy { range in others.contains { $0.contains(range) } } ? nil : frontend
    }
  }

  private func losses(_ all: [Frontend]) -> [Finding] {
    let (former, ingress) = (old.status.loadBalancer.ingress, new.status.loadBalancer.ingress)
    guard !former.isEmpty else { return [] }
    guard !ingress.isEmpty else {
      let cause = new.status.conditions.last?.message ?? "nothing serves it"
      return [Finding(.harm, .portRemoved, subject, "loses its load balancer: \(cause)")]
    }
    let served = ingress.flatMap(\.ports)
    let reserved = new.spec.ports.filter { port in
      former != ingress && !served.contains { $0.port == port.port && $0.protocol == port.protocol }
    }.map(\.title)
    let lost = all.filter { !reserved.contains($0.port) }
    let kept = Set(ingress.map(\.ip))
    let withdrawn = Set(former.map { $0.ip + $0.hostname }).subtracting(kept)
    let isFiltered = { (frontend: Frontend) in
      !new.spec.loadBalancerSourceRanges.isEmpty && kept.contains(frontend.address ?? "")
    }
    let closed = lost.filter { $0.address != nil && !isFiltered($0) }
    return reserved.map {
      Finding(
        .harm, .portRemoved, subject, aspect: $0,
        "its load balancer loses \($0), which is reserved for the hosts; choose another")
    }
      + finding(
        closed.contains { withdrawn.contains($0.address ?? "") } ? .harm : .unknown, .portRemoved,
        "addresses", closed, "closes",
        new.spec.loadBalancerIP.isEmpty
          ? "a host needs the address as node-external-ip in its options.yaml, the port free, "
            + "and no label \(LoadBalancerMember.exclusionLabel)"
          : "remove spec.loadBalancerIP, which ServiceLB ignored")
      + finding(
        .harm, .portRemoved, "clients", lost.filter(isFiltered), "admits fewer clients to",
        "add their ranges to spec.loadBalancerSourceRanges, for each IP family")
      + finding(
        .unknown, .portRemoved, "other addresses", lost.filter { $0.address == nil }, "closes",
        "ServiceLB served all addresses, so set node-external-ip in each host's options.yaml to its "
          + "public ones, or to none, and import again")
  }

  private func gains(_ gained: [Frontend]) -> [Finding] {
    let opened = gained.filter { before[$0] == nil }
    return finding(
      severity(ofGain: opened), .portExposed, "addresses", opened, "opens",
      "to limit it, give the Service and the nodes that may serve it the label \(LoadBalancerMember.poolLabel)"
    )
      + finding(
        .harm, .portExposed, "clients", gained.filter { before[$0] != nil },
        "admits more clients to",
        "set spec.loadBalancerSourceRanges")
  }

  /// The objects do not show which clients can reach an internal address.
  private func severity(ofGain frontends: [Frontend]) -> Finding.Severity {
    frontends.contains { model.externalAddresses.contains($0.address ?? "") } ? .harm : .unknown
  }

  private func finding(
    _ severity: Finding.Severity, _ kind: Finding.Kind, _ aspect: String, _ frontends: [Frontend],
    _ verb: String, _ remedy: String
  ) -> [Finding] {
    guard !frontends.isEmpty else { return [] }
    let places = Set(
      frontends.map {
        ($0.address ?? "any other address") + ($0.node.isEmpty ? "" : " of node \($0.node)")
      })
    let ports = listed(Set(frontends.map(\.port)).sorted())
    return [
      Finding(
        severity, kind, subject, count: places.count, aspect: aspect,
        "the move \(verb) \(ports) on \(listed(places.sorted())); \(remedy)")
    ]
  }
}
