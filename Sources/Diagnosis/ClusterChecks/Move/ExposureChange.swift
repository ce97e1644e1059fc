import ClusterConfiguration
import JSONDocument
import KubernetesCore

/// Reports the clients that a Service loses and gains in a move. Pure.
struct ExposureChange {
  private let subject: Subject
  private let model: ExposureModel
  private let old: CoreV1.Service
  private let new: CoreV1.Service
  private let pending: [CoreV1.Service]
  private let before: Exposure
  private let after: Exposure

  /// - Parameters:
  ///   - endpointNodes: The source's nodes with a ready endpoint of the Service.
  ///   - pending: The Services without an address in the source, with their status after the move.
  init(
    from old: CoreV1.Service, to new: CoreV1.Service, endpointNodes: Set<String>,
    pending: [CoreV1.Service], model: ExposureModel
  ) {
    subject = Subject(.services, namespace: new.metadata.namespace, name: new.metadata.name)
    (self.old, self.new, self.pending, self.model) = (old, new, pending, model)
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
        "node ports are open only in the Service's pool, so move their clients there and pass \(accept(.portRemoved))"
      )
      + finding(
        severity(ofGain: gained.filter(\.isNodePort)), .portExposed, "node ports",
        gained.filter(\.isNodePort), "opens",
        nodePortRemedy(gained.filter(\.isNodePort)))
  }

  private func accept(_ kind: Finding.Kind) -> String { "--accept \(kind.rawValue):\(subject)" }

  private func nodePortRemedy(_ gained: [Frontend]) -> String {
    let step =
      gained.allSatisfy { $0.address == nil }
      ? "set node-external-ip in each host's options.yaml to its public addresses, or to none if it has no other"
      : "limit the nodes with the label \(LoadBalancerMember.poolLabel)"
    return
      "Taffrail has no nodePortAddresses, so \(step), or use a firewall and pass \(accept(.portExposed))"
  }

  private func causes(of closed: [Frontend]) -> [(key: ClosureCause, value: [Frontend])] {
    let published = Set(old.status.loadBalancer.ingress.map { $0.ip + $0.hostname })
    return Dictionary(grouping: closed) {
      ClosureCause(
        of: $0, service: new, wasPublished: published.contains($0.address ?? ""), pending: pending,
        model: model, accept: accept(.portRemoved))
    }.sorted { $0.key.aspect < $1.key.aspect }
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
      let published = all.filter { lost in former.contains { $0.ip + $0.hostname == lost.address } }
      let known = causes(of: published).map(\.key).filter(\.isSpecific).map(\.remedy)
      let cause = known.first ?? new.loadBalancerCondition?.message ?? "nothing serves it"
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
    let closures = causes(of: closed).flatMap { cause, frontends in
      finding(
        frontends.contains { withdrawn.contains($0.address ?? "") } ? .harm : .unknown,
        .portRemoved, cause.aspect, frontends, "closes", cause.remedy)
    }
    return reserved.map {
      Finding(
        .harm, .portRemoved, subject, aspect: $0,
        "its load balancer loses \($0), which is reserved for the hosts; choose another")
    }
      + closures
      + finding(
        .harm, .portRemoved, "clients", lost.filter(isFiltered), "admits fewer clients to",
        "add their ranges to spec.loadBalancerSourceRanges, for each IP family")
      + finding(
        .unknown, .portRemoved, "other addresses", lost.filter { $0.address == nil }, "closes",
        "ServiceLB served all addresses, so set node-external-ip in each host's options.yaml to its "
          + "public ones, or to none if it has no other, and import again")
  }

  private func gains(_ gained: [Frontend]) -> [Finding] {
    let opened = gained.filter { before[$0] == nil }
    let step =
      old.status.loadBalancer.ingress.isEmpty
      ? "it is pending now, so delete it or change its type"
      : "to limit it, give the Service and the nodes that may serve it the label \(LoadBalancerMember.poolLabel)"
    return finding(
      severity(ofGain: opened), .portExposed, "addresses", opened, "opens",
      "\(step), or pass \(accept(.portExposed))")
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
