// The interface of a plan is in terms of findings.
@_exported import ClusterChecks

extension Finding {
  /// Whether a client that waits for the change to complete would wait in vain.
  package var blocksCompletion: Bool {
    kind.has(.blocksCompletion) || severity == .harm && kind.has(.blocksCompletionIfHarm)
  }
}
