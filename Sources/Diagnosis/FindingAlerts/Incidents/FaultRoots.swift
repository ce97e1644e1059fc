import ClusterChecks

/// Follows the dependencies of findings to the deepest object that fails. Pure.
struct FaultRoots {
  private let bySubject: [Subject: [Finding]]

  /// - Parameter earlier: Findings that may have paused, as between the crashes of a container.
  init(present: [Finding], earlier: [Finding]) {
    bySubject = Dictionary(grouping: present + earlier, by: \.subject)
  }

  func root(of finding: Finding) -> Subject {
    var (subject, seen): (Subject, Set<Subject>) = (finding.subject, [])
    // A symptom is explained by the other findings of its subject.
    var findings = [finding] + (finding.isSymptom ? bySubject[subject] ?? [] : [])
    while seen.insert(subject).inserted {
      if let missing = findings.compactMap(\.missing?.object).min() { return missing }
      guard let next = findings.flatMap(\.dependencies).filter({ bySubject[$0] != nil }).min()
      else { return subject }
      (subject, findings) = (next, bySubject[next] ?? [])
    }
    return seen.min() ?? subject
  }
}
