extension SchedulingV1alpha2.PodGroup {
  /// The condition that reports why a group waits, or that it has been scheduled.
  public static let scheduledCondition: String = "PodGroupScheduled"
  /// The finalizer that keeps a group until its pods have finished.
  public static let protectionFinalizer: String = "scheduling.k8s.io/podgroup-protection"

  /// The number of pods that must be bound together; 1 under the basic policy.
  public var minCount: Int { Int(spec.schedulingPolicy.gang.minCount ?? 1) }
}
