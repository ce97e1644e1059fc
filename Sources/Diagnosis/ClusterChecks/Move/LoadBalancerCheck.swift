import ClusterConfiguration
import JSONDocument
import KubernetesCore

/// Do the same clients reach each load balancer and node port after a move?
enum LoadBalancerCheck {
  static func findings(of move: PlannedMove, in state: StateReader) -> [Finding] {
    guard let earlier = state.earlier else { return [] }
    let model = ExposureModel(
      move,
      nodes: state.list(Subject(.nodes)).map { (earlier.object($0.subject) ?? $0.value, $0.value) },
      sourcePods: earlier.list(Subject(.pods)).map(\.value))
    let down = Set(
      earlier.list(Subject(.nodes)).filter { !CoreV1.Node($0.value).isReady }.map(\.subject.name))
    let services = state.list(Subject(.services))
    let pending = services.filter { isPending($0.subject, in: earlier) }.map {
      CoreV1.Service($0.value)
    }
    return services.flatMap { subject, object -> [Finding] in
      let (old, service) = (
        CoreV1.Service(earlier.object(subject) ?? object), CoreV1.Service(object)
      )
      guard ["LoadBalancer", "NodePort"].contains(old.spec.type) else { return [] }
      let local =
        old.spec.externalTrafficPolicy == "Local"
        ? down.intersection(state.nodes(serving: subject)).union(earlier.nodes(serving: subject))
        : []
      var found = ExposureChange(
        from: old, to: service, endpointNodes: local, pending: pending, model: model
      )
      .findings
      let (former, ingress) = (old.status.loadBalancer.ingress, service.status.loadBalancer.ingress)
      if move.usesBuiltInDNS, !former.isEmpty, former != ingress,
        ingress.flatMap(\.ports).contains(where: { $0.port == 53 })
      {
        found.append(
          Finding(
            .warning, .connectionBroken, subject,
            "keeps port 53, but cluster DNS does not forward to a node's address; if the hosts "
              + "resolve through it, import with --set dns.upstreams=\(service.spec.clusterIP)"))
      }
      return found
    }
  }

  /// Whether a finding only says that a load balancer which had no address still has none.
  static func isStillPending(_ finding: Finding, earlier: StateReader) -> Bool {
    finding.kind == .statusFailed && finding.aspect == LoadBalancerMember.conditionType
      && isPending(finding.subject, in: earlier)
  }

  private static func isPending(_ subject: Subject, in state: StateReader) -> Bool {
    let service = CoreV1.Service(state.object(subject) ?? .null)
    return service.spec.type == "LoadBalancer" && service.status.loadBalancer.ingress.isEmpty
  }
}
