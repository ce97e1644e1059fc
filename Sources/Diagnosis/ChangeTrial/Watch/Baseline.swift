import ClusterChecks
import FindingAlerts

/// The faults from before a change, which do not count against it unless they get worse. Pure.
struct Baseline: Sendable {
  private let faults: [Finding.Identity: Finding]

  init(_ findings: [Finding]) {
    // These warnings become harm by waiting.
    let waiting: [Finding.Kind.Trait] = [.symptom, .repeatsStatus, .causedByTime]
    let known = findings.filter { $0.severity == .harm || waiting.contains(where: $0.kind.has) }
    faults = Dictionary(known.map { ($0.identity, $0) }) { first, _ in first }
  }

  /// - Parameter rollout: That of the finding's subject, if it is a workload.
  func explains(_ finding: Finding, rollout: Rollout?) -> Bool {
    let earlier = faults[finding.identity]
    guard finding.isSymptom, let rollout, let before = rollout.before else {
      guard var earlier else { return false }
      earlier.severity = .harm
      return Urgency(of: [finding]) <= Urgency(of: [earlier])
    }
    // Pods that were slow to start before the change may be reported only after it.
    let wasFailing = earlier != nil || !before.isComplete && before.template == rollout.now.template
    let isWorse = rollout.now.ready < before.ready && finding.count > earlier?.count ?? 0
    return wasFailing && !isWorse
  }
}
