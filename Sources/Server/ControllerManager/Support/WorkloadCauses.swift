import KubernetesClient

/// The events that make the next writes for one workload necessary. Pure.
///
/// A slot is a place for one dependent: a pod's or ReplicaSet's name, or a DaemonSet's node. A write
/// to a slot is caused by the event that vacated or changed it, and otherwise by the last spec change.
struct WorkloadCauses: Sendable {
  /// The most slots that are kept; writes to the others are attributed to the spec.
  static let maximumSlots: Int = 2_048

  private var specRevision: UInt64 = 0
  private var progressRevision: UInt64 = 0
  /// Events after the last spec change that no create has answered.
  private var slots: [String: UInt64] = [:]

  /// The spec revision and the slots that the last spec change replaced.
  private var previous: (specRevision: UInt64, slots: [String: UInt64]) = (0, [:])

  /// The last spec change.
  var spec: WriteCause { WriteCause(revision: specRevision) }

  /// The last spec change or, if later, the last change of a dependent that a status reports.
  var progress: WriteCause { WriteCause(revision: max(specRevision, progressRevision)) }

  mutating func specChanged(at revision: UInt64) {
    previous = (specRevision, slots)
    specRevision = revision
    slots = slots.filter { $0.value > revision }
  }

  /// Returns the causes for a reconcile that read the owner at `revision`, which may precede the
  /// last spec change.
  func forOwner(at revision: UInt64) -> WorkloadCauses {
    guard revision < specRevision else { return self }
    var causes = self
    causes.specRevision = min(previous.specRevision, revision)
    causes.slots = previous.slots
    return causes
  }

  mutating func progressed(at revision: UInt64) {
    progressRevision = max(progressRevision, revision)
  }

  mutating func slotChanged(_ slot: String, at revision: UInt64) {
    progressed(at: revision)
    guard revision > specRevision else { return }
    slots[slot] = max(slots[slot] ?? 0, revision)
    guard slots.count > Self.maximumSlots else { return }
    let median = slots.values.sorted()[slots.count / 2]
    slots = slots.filter { $0.value > median }
  }

  /// Forgets the event of a slot after the create that it caused, unless a newer one has arrived.
  mutating func filled(_ slot: String, for cause: WriteCause) {
    if slots[slot] == cause.revision { slots[slot] = nil }
  }

  func cause(of slot: String?) -> WriteCause {
    slot.flatMap { slots[$0] }.map { WriteCause(revision: $0) } ?? spec
  }

  /// Returns the slots that `count` interchangeable pods replace, newest first.
  ///
  /// Older ones are left from a scale-down, or were filled under another leader.
  func newestSlots(_ count: Int) -> [String] {
    slots.sorted { $0.value > $1.value }.prefix(count).map(\.key)
  }
}
