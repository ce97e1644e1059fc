import ClusterChecks
import JSONDocument
import KubernetesCore

/// Finds the Services whose pods are being started or replaced without a failure.
///
/// A first installation, the Recreate strategy and a StatefulSet of one leave a Service without
/// endpoints for as long as a pod takes to start.
struct StartingServices {
  private let state: ClusterState
  private var byNamespace: [String: Set<String>] = [:]

  init(_ state: ClusterState) { self.state = state }

  /// Whether a finding is about such a Service, or depends on one.
  mutating func explain(_ finding: Finding) -> Bool {
    guard finding.kind.has(.expectedDuringStartup) else { return false }
    let isOwn = finding.subject.isOne(of: .services)
    return (isOwn ? [finding.subject] : finding.dependencies + finding.reads).contains { subject in
      guard subject.isOne(of: .services) else { return false }
      let names = names(in: subject.namespace)
      return subject.name.isEmpty ? !names.isEmpty : names.contains(subject.name)
    }
  }

  private mutating func names(in namespace: String) -> Set<String> {
    if let known = byNamespace[namespace] { return known }
    let pods = state.objects(in: Subject(.pods, namespace: namespace)).map { CoreV1.Pod($0) }.filter
    { !$0.isTerminal }
    let services = state.objects(in: Subject(.services, namespace: namespace)).filter { service in
      let selector = LabelSelector(labels: CoreV1.Service(service).spec.selector.object)
      guard !selector.isEverything else { return false }
      let selected = pods.filter { selector.matches($0.metadata.labelObject) }
      return selected.contains { !$0.isReady || $0.metadata.isBeingDeleted }
        && selected.allSatisfy { $0.failure == nil }
    }
    byNamespace[namespace] = Set(services.map(\.meta.name))
    return names(in: namespace)
  }
}
