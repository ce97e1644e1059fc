import ClusterFork
import KubernetesCore

extension ChangedObjects {
  private static let serviceLabel: String = "kubernetes.io/service-name"

  /// The Services that lose all ready endpoints, or are deleted while they have some.
  var serviceFindings: [Finding] {
    var services = Set(self[.services].map(\.subject))
    for slice in self[.endpointSlices] {
      guard let name = slice.last.meta.label(Self.serviceLabel) else { continue }
      services.insert(Subject(.services, namespace: slice.subject.namespace, name: name))
    }
    return Dictionary(grouping: services, by: \.namespace).flatMap { namespace, services in
      let before = Self.slices(in: outcome.before, namespace: namespace)
      let after = Self.slices(in: outcome.after, namespace: namespace)
      return services.compactMap {
        finding(for: $0, slices: (before[$0.name] ?? [], after[$0.name] ?? []))
      }
    }
  }

  private func finding(
    for subject: Subject,
    slices: (before: [DiscoveryV1.EndpointSlice], after: [DiscoveryV1.EndpointSlice])
  ) -> Finding? {
    let before = outcome.before.object(subject.key).map(CoreV1.Service.init)
    let earlier = before.map { Self.readyEndpoints(of: $0, in: slices.before) } ?? 0
    let had = "it had \(counted(earlier, "ready endpoint"))"
    guard let after = outcome.after.object(subject.key).map(CoreV1.Service.init) else {
      return earlier == 0 ? nil : Finding(.harm, .serviceDeleted, subject, "deleted; \(had)")
    }
    guard after.spec.type != "ExternalName", Self.readyEndpoints(of: after, in: slices.after) == 0
    else { return nil }
    if earlier > 0 {
      return Finding(.harm, .serviceWithoutEndpoints, subject, "left without endpoints; \(had)")
    }
    guard before == nil, !after.spec.selector.isEmpty else { return nil }
    return Finding(.warning, .serviceWithoutEndpoints, subject, "the new Service has no endpoints")
  }

  private static func slices(in snapshot: ForkSnapshot, namespace: String)
    -> [String: [DiscoveryV1.EndpointSlice]]
  {
    Dictionary(
      grouping: snapshot.objects(.endpointSlices, namespace: namespace)
        .map(DiscoveryV1.EndpointSlice.init)
    ) { $0.metadata.label(serviceLabel) ?? "" }
  }

  /// A slice without ports lists pods that lack the named target port. They get no traffic.
  private static func readyEndpoints(
    of service: CoreV1.Service, in slices: [DiscoveryV1.EndpointSlice]
  ) -> Int {
    let serving = slices.filter { service.spec.ports.isEmpty || !$0.ports.isEmpty }
    // A dual-stack Service lists each pod once per family.
    return Dictionary(grouping: serving, by: \.addressType).values.map { family in
      family.flatMap(\.endpoints).count { $0.conditions.ready != false }
    }.max() ?? 0
  }
}
