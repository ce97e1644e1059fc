import KubernetesCore

/// Decides which findings concern a change to some objects.
package struct ChangeScope: Sendable {
  /// Checks list these only to find a few members, so such a list relates nothing.
  private static let searched: Set<String> = Set(
    (PodSource.resources + [.services, .endpointSlices, .namespaces]).map(\.description))

  /// The changed objects, the workloads that refer or belong to them, and those workloads' Services.
  private var objects: Set<Subject>
  /// The workloads that name one of those Services.
  private var clients: Set<Subject> = []
  /// The changed objects, and the workloads of the changed pods.
  package private(set) var touched: Set<Subject> = []

  /// Everything that the change reaches directly, and its callers.
  package var members: Set<Subject> { objects.union(clients) }

  /// - Parameter states: The states whose relations count, such as before and after the change.
  package init(of changed: Set<Subject>, in states: [ClusterState]) {
    objects = changed
    for state in states.map({ StateReader($0) }) {
      let parts = changed.filter { $0.isOne(of: .pods, .replicaSets, .jobs) }
      touched.formUnion(changed.union(parts.map(state.workload)))
      let reached = state.podSources(in: "").filter { workload in
        let inputs = workload.spec.references.map(workload.target)
        return touched.contains(workload.subject) || !changed.isDisjoint(with: inputs)
          || workload.object.meta.controller != nil
            && !changed.isDisjoint(with: state.controllers(of: workload.subject))
      }.map(\.subject)
      objects.formUnion(reached)
      for namespace in Set(reached.map(\.namespace)) {
        for (subject, service) in state.list(Subject(.services, namespace: namespace))
        where state.podSources(in: namespace, matching: CoreV1.Service(service).spec.selector)
          .contains(where: { objects.contains($0.subject) })
        {
          objects.insert(subject)
        }
      }
      let services = objects.filter { $0.isOne(of: .services) }
      clients.formUnion(services.flatMap { state.clients(of: $0).map(\.workload) })
    }
  }

  package func includes(_ finding: Finding) -> Bool {
    let inputs = Set(
      ([finding.subject] + finding.dependencies + finding.reads).filter {
        !$0.name.isEmpty || !Self.searched.contains($0.resource)
      })
    return !objects.isDisjoint(with: inputs)
      || inputs.contains(where: \.name.isEmpty) && objects.contains { $0.isCovered(by: inputs) }
      || clients.contains(finding.subject)
        && (finding.isSymptom || finding.reads.contains { $0.isOne(of: .services) })
  }
}
