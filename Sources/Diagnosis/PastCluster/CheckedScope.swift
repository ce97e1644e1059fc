import ClusterChecks

/// The resources that one run of the checks could read.
public struct CheckedScope: Sendable {
  private let coverage: Coverage
  public let failedLists: Set<String>

  public init(_ state: PastState) {
    coverage = state.coverage
    failedLists = state.failedLists
  }

  /// Whether the absence of an earlier finding means that its fault has ended.
  public func covers(_ finding: Finding) -> Bool {
    let subject = finding.subject
    // A recording of some namespaces has the cluster-scoped objects too.
    let isRead =
      subject.namespace.isEmpty
      ? !coverage.withheld.contains(subject.resource) : coverage.includes(subject.collection)
    return finding.kind == .unreadable
      || isRead
        && !finding.reads.contains { failedLists.contains($0.resource) }
  }
}
