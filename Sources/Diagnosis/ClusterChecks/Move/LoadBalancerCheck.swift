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
    return state.list(Subject(.services)).flatMap { subject, object -> [Finding] in
      let (old, service) = (
        CoreV1.Service(earlier.object(subject) ?? object), CoreV1.Service(object)
      )
      guard ["LoadBalancer", "NodePort"].contains(old.spec.type) else { return [] }
      let local =
        old.spec.externalTrafficPolicy == "Local" ? Set(earlier.nodes(serving: subject)) : []
      var found = ExposureChange(from: old, to: service, endpointNodes: local, model: model)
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
}
