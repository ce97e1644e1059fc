import KubernetesCore

extension RetryPolicy {
  /// For the writes on which a node's readiness depends. The longest pause is that of upstream's
  /// registration, and leaves several attempts within the node controller's grace period.
  static let node: RetryPolicy = RetryPolicy(
    unreachableMilliseconds: 50...3_000, overloadLimitMilliseconds: 7_000)
}
