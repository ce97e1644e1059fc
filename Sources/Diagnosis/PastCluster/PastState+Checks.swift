import ClusterChecks
import KubernetesClient
import KubernetesCore
import LogHistory

extension PastState {
  /// The input of the checks.
  public var checked: ClusterState {
    var state = ClusterState(entries: entries, coverage: checkedCoverage, time: time ?? .now)
    state.isForeign = foreign != nil
    state.failedLists = failedLists
    return state
  }

  /// The coverage, less the Secrets and values that were listed and then left out.
  package var checkedCoverage: Coverage {
    var coverage = coverage
    if unreadableSecrets > 0 { coverage.withhold("secrets") }
    if !redactedNamespaces.isEmpty { coverage.withhold(Subject.secretValues.resource) }
    return coverage
  }
}

extension LogMoment {
  /// Nil if the revision's events are no longer retained.
  public var time: Timestamp? {
    timeMilliseconds.map { Timestamp(milliseconds: Int64(clamping: $0)) }
  }
}
