import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Finds the change behind a failing check.
extension Investigation {
  /// The edits that are undone one by one for a finding.
  private static let maximumTrials: Int = 16
  /// The longest time from an edit to the status that reports its failure. A Deployment's progress
  /// deadline is ten minutes.
  private static let statusSeconds: Double = 660

  /// Returns nil for a write that is compacted or hidden.
  func trace(of write: KeyVersion) async throws -> CausalTrace? {
    if let known = traces[write] { return known }
    let trace = try await source.trace(of: write.revision, key: write.key)
    traces[write] = .some(trace)
    return trace
  }

  func prove(_ finding: Finding) async throws -> Candidate {
    if let known = proofs[finding] { return known }
    guard proofs.count < Self.maximumSearches else {
      checks.limits.insert("Only the causes of \(Self.maximumSearches) findings were searched.")
      return Candidate(unexplained: finding, "its cause was not searched")
    }
    let found = try await search(finding)
    proofs[finding] = found
    return found
  }

  /// Blames the edit that directly precedes the failure that an object's own status reports.
  func lastEdit(before finding: Finding) async throws -> Candidate {
    try await lastEdit(before: finding, onset: checks.firstWrite(of: finding)?.event.instant)
  }

  private func lastEdit(before finding: Finding, onset: Instant?) async throws -> Candidate {
    var found = Candidate(
      unexplained: finding, "a status reports it, and no edit of the object directly precedes that")
    found.onset = onset
    guard let onset, !finding.subject.isOne(of: .nodes, .services),
      let edit = try await checks.edits(ofWorkload: finding.subject).first(where: {
        $0.event.instant <= onset && !$0.edits.allSatisfy { $0.path.hasPrefix("metadata") }
      }), !edit.isTrigger, onset.seconds(since: edit.event.instant) < Self.statusSeconds
    else { return found }
    if finding.subject.isWorkload {
      let runs = try await runs(of: finding.subject)
      if runs.contains(where: { $0.ready != nil && $0.creation > edit.event.revision }) {
        return found
      }
    } else if case .healthy(let last) = try await source.pastHealth(
      of: finding.subject, notAfter: onset.revision),
      last > edit.event.revision
    {
      return found
    }
    (found.score, found.write, found.field) = (Score.live, edit.event, edit.field)
    found.evidence =
      "its status reported the failure \(duration(onset.seconds(since: edit.event.instant))) after this edit"
    return found
  }

  private func search(_ finding: Finding) async throws -> Candidate {
    guard !finding.kind.has(.causedByTime) else {
      return Candidate(unexplained: finding, "a clock causes it, not a write")
    }
    guard let first = try await checks.firstWrite(of: finding) else {
      let oldest = PastChecks.State(revision: checks.oldest)
      guard try await checks.has(finding, in: oldest) else {
        return Candidate(
          unexplained: finding, "it began as time passed, with no write to what the check reads")
      }
      checks.limits.insert("The history begins at revision \(checks.oldest).")
      return Candidate(unexplained: finding, "the oldest retained state has it already")
    }
    let trace = try await trace(of: first.event.version)
    var root: Change? = first
    if trace?.externalChange?.event.revision != first.event.revision {
      root = nil
      if let write = trace?.externalChange?.event {
        root = try await checks.source.lastChange(of: write.key, notAfter: write.revision)
      }
    }
    let isDirect = trace?.passesPodStatus == false && !finding.kind.has(.repeatsStatus)
    var found = Candidate(proving: finding, root ?? first, onset: first.event.instant)
    found.write = first.event
    // A chain can end at a creation although the object has worked since, above all an inferred one.
    if let creation = root?.event, creation.previousRevision == 0,
      let edit = edits.first(where: {
        $0.event.instant > creation.instant && $0.event.instant < first.event.instant
          && $0.previous != nil
          && !$0.isTrigger && ([finding.subject] + finding.dependencies).contains($0.event.subject)
      }), creation.subject == finding.subject
    {
      found = Candidate(proving: finding, edit, onset: first.event.instant)
      (found.score, found.proof) = (Score.live, nil)
      found.evidence =
        "it is the last edit of the object or its pods before the check began to fail"
      return found
    }
    if isDirect, root?.isTrigger == false { return found }
    if let edit = try await latentEdit(behind: finding, before: first.event.revision) {
      found = Candidate(proving: finding, edit, onset: first.event.instant)
      found.evidence = "the check passes if this change alone is undone"
      found.trigger = first.event.version
    } else if root == nil || finding.kind.has(.repeatsStatus) && root?.event.isDeletion == false {
      found = try await lastEdit(before: finding, onset: first.event.instant)
      found.origin = first.event.version
    } else if !isDirect {
      (found.score, found.proof) = (Score.live, nil)
      found.evidence = "the check has failed since a write that this change led to"
    }
    return found
  }

  /// Returns an edit that no pod has started with, and without which the finding goes.
  private func latentEdit(behind finding: Finding, before onset: Revision) async throws -> Change? {
    guard finding.subject.isWorkload else { return nil }
    let ready = try await runs(of: finding.subject).filter { $0.ready != nil }
    guard let well = ready.first(where: { $0.end?.revision ?? .max >= onset }) ?? ready.last
    else { return nil }
    let edits = try await checks.edits(
      of: Set(finding.reads), in: [finding.subject.namespace], after: well.creation
    )
    .changes.filter { $0.event.revision < onset && !$0.event.subject.isWorkload }
    for edit in edits.prefix(Self.maximumTrials) where try await checks.ends(finding, undoing: edit)
    {
      return edit
    }
    if edits.count > Self.maximumTrials {
      checks.limits.insert(
        "Only the last \(Self.maximumTrials) edits before the failure were tested.")
    }
    return nil
  }
}

extension Candidate {
  init(proving finding: Finding, _ edit: Change, onset: Instant) {
    self.init(
      score: Score.proven, subject: finding.subject, failure: finding.message, onset: onset,
      write: edit.event, effect: onset.revision, field: edit.field,
      evidence: "the check passed before this change, and has failed since", proof: finding,
      kind: finding.kind)
  }

  fileprivate init(unexplained finding: Finding, _ evidence: String) {
    self.init(
      score: Score.threshold - 1, subject: finding.subject, failure: finding.message,
      evidence: evidence, kind: finding.kind)
  }
}

extension Change {
  /// The paths that an update has edited.
  var field: String? {
    let paths = edits.map(\.path).filter { !$0.isEmpty }
    return paths.isEmpty ? nil : Disclosure.masking(listed(paths))
  }
}
