import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Finds the change behind a failing check.
extension Investigation {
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
    let isObserved = finding.kind == .connectionFailing
    var found = isObserved ? try await candidate(failing: finding) : try await search(finding)
    if !isObserved, found.write == nil, link(of: finding) != nil {
      found = try await candidate(failing: finding)
    }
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
    guard let onset, !finding.subject.isOne(of: .nodes, .services) else { return found }
    var edits = try await checks.edits(ofWorkload: finding.subject)
    if finding.kind == .jobFailed, finding.subject.isOne(of: .cronJobs) {
      let status = BatchV1.CronJob(object(finding.subject)?.object ?? .null).status
      edits = edits.untried(by: status, failingSince: onset)
      // Without its pods, nothing tells one such edit from another.
      guard edits.count < 2 else {
        found.evidence = "its Jobs have had several edits that no good run has followed"
        return found
      }
    }
    guard
      let edit = edits.first(where: {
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
    (found.facts, found.write, found.field) = ([.live], edit.event, edit.field)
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
      checks.noteStartOfHistory()
      return Candidate(unexplained: finding, "the oldest retained state has it already")
    }
    // A binding follows whatever last made room on the node, but it is the pod that takes the room.
    let isBinding = first.event.provenance.subresource == "binding" && !first.event.isExternal
    let creation =
      isBinding
      ? try await checks.source.retainedChange(
        of: first.event.key, notAfter: first.event.createRevision)
      : nil
    let traced = creation ?? first
    let trace = isBinding && creation == nil ? nil : try await trace(of: traced.event.version)
    var root: Change? = traced
    var isCompacted = isBinding && creation == nil || trace?.links.last?.content == .compacted
    if trace?.externalChange?.event.revision != traced.event.revision {
      var write = trace?.externalChange?.event
      // The recorded causes end where the API server empties a deleted CRD.
      if write == nil, let last = trace?.links.last?.change?.event, last.isDeletion {
        write = try await source.containerDeletion(of: last)?.request
      }
      root = nil
      if let write {
        root = try await checks.source.retainedChange(of: write.key, notAfter: write.revision)
        isCompacted = root == nil
      }
    }
    var isDirect = trace?.passesPodStatus == false && !finding.kind.has(.repeatsStatus)
    // A chain can end at a creation although the object has worked since, above all an inferred one.
    if let creation = root?.event, creation.previousRevision == 0,
      creation.subject == finding.subject,
      let edit = edits.first(where: {
        $0.event.instant > creation.instant && $0.event.instant < first.event.instant
          && $0.previous != nil
          && !$0.isTrigger && ([finding.subject] + finding.dependencies).contains($0.event.subject)
      })
    {
      (root, isDirect) = (edit, false)
    }
    var found = Candidate(finding, since: root ?? first, onset: first.event.instant)
    if trace?.externalChange?.event.revision == root?.event.revision { found.write = traced.event }
    if !isDirect {
      (found.facts, found.evidence) = (
        [.live], "the check has failed since a write that this change led to"
      )
    }
    // No controller writes a status in a copy, and its pods never crash.
    let isTestable = !finding.isSymptom && !finding.kind.has(.repeatsStatus)
    var result = isTestable ? try await test(found, root: root, isDirect: isDirect) : found
    if result?.facts.contains(.undoClears) == false,
      root == nil || finding.kind.has(.repeatsStatus) && root?.event.isDeletion == false
    {
      result = try await lastEdit(before: finding, onset: first.event.instant)
    }
    if root == nil, isCompacted, result?.facts.contains(.undoClears) != true {
      checks.noteStartOfHistory()
    }
    found =
      result ?? Candidate(unexplained: finding, "the change that it began with has been undone")
    (found.onset, found.origin) = (found.onset ?? first.event.instant, first.event.version)
    return found
  }
}

extension Candidate {
  init(_ finding: Finding, since edit: Change, onset: Instant) {
    self.init(
      facts: [.beganCheck], subject: finding.subject, failure: finding.message, onset: onset,
      write: edit.event, effect: onset, field: edit.field,
      evidence: "the check has failed since this change, and a copy could not confirm its undo",
      finding: finding, remedy: finding.kind.remedy, began: edit.event.instant)
  }

  init(unexplained finding: Finding, _ evidence: String) {
    self.init(
      facts: [finding.subject.isOne(of: .nodes) ? .nodeFails : .fails], subject: finding.subject,
      failure: finding.message, evidence: evidence, finding: finding, remedy: finding.kind.remedy)
  }
}

extension Change {
  /// The paths that an update has edited.
  var field: String? {
    let paths = edits.map(\.path).filter { !$0.isEmpty }
    return paths.isEmpty ? nil : Disclosure.masking(listed(paths))
  }
}
