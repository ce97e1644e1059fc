import ClusterChecks
import Keyspace
import LogHistory

/// Moves the blame for a failing check to the changes that keep it failing now.
extension Investigation {
  /// The edits that are undone in copies for one finding.
  private static let maximumTrials: Int = 32
  /// The longest time between two writes of an object that a controller is taken to see as one.
  private static let coalescingSeconds: Double = 10

  func prove(_ loss: PastChecks.Loss) async throws -> Candidate {
    if let known = proofs[loss.finding] { return known }
    var found = Candidate(loss.finding, since: loss.edit, onset: loss.edit.event.instant)
    let reads = Set(loss.finding.reads)
    let read = edits.filter { $0.event.subject.isCovered(by: reads) }
    let routes = graph.members.filter { $0.isOne(of: .services) } + [loss.finding.subject]
    if try await checks.isRepair(loss.edit, of: routes + [loss.edit.event.subject]) {
      let hidden = try await earlierEdit(
        behind: found, besides: loss.edit, among: read, since: loss.base)
      found.facts = [.unrelated]
      found = hidden ?? found
    } else {
      let later = read.filter { $0.event.revision >= loss.edit.event.revision }
      let tested = Array(later.standing(keepsUndos: false).suffix(Self.maximumTrials))
      found.blame(try await checks.necessary(tested, toClear: loss.finding, since: loss.base))
    }
    proofs[loss.finding] = found
    return found
  }

  /// Returns nil if `root` has been undone, and no undo clears the finding.
  ///
  /// - Parameters:
  ///   - root: The change at which the check began to fail, if there is one.
  ///   - isDirect: Whether that change led there without the status of a pod.
  ///   - further: What the check reads only once a first fault is gone.
  func test(_ failure: Candidate, root first: Change?, isDirect: Bool, further: Set<Subject> = [])
    async throws -> Candidate?
  {
    guard let finding = failure.finding, let onset = failure.onset else { return failure }
    var (found, root) = (failure, first)
    let near = Set(
      graph.members + finding.dependencies
        + [finding.subject, root?.event.subject].compactMap(\.self))
    let later = try await checks.edits(
      readBy: finding, and: further, near: near, after: root?.event.revision ?? onset.revision)
    // The controllers need a moment, in which one command can make further writes.
    var all =
      later.changes.filter { onset.seconds(since: $0.event.instant) < 2 }
      + [root].compactMap(\.self)
    let sinceOnset = all.filter { $0.event.instant > onset }
    // The bisection can miss a short recovery.
    let relapse = try await checks.lastOnset(
      of: finding, among: nearest(sinceOnset, to: finding))
    if let relapse {
      all.removeAll { $0.event.instant < relapse.event.instant }
      (found, root) = (Candidate(finding, since: relapse, onset: relapse.event.instant), relapse)
    }
    // One fault can hide another, which its repair then reveals.
    let routes = graph.members.filter { $0.isOne(of: .services) } + [finding.subject]
    if let root, try await checks.isRepair(root, of: routes + [root.event.subject]) {
      if let hidden = try await earlierEdit(behind: found, besides: root, near: near, after: 0) {
        return hidden
      }
      // Taking the pods away again would only hide it.
      all.removeAll { $0 == root && root.isTrigger }
    }
    let onlyReveals = root?.isTrigger != false
    if onlyReveals, let latent = try await latentEdit(behind: found, besides: root) {
      return latent
    }
    let standing = all.standing(keepsUndos: false, needed: further.union(finding.reads))
    // Without its subject, any finding goes.
    let tested = standing.filter {
      !$0.event.deletesPod
        && ($0.event.subject != finding.subject || $0.event.previousRevision > 0
          || isDirect && $0 == root)
    }
    let trials = Array(nearest(tested.reversed(), to: finding).reversed())
    found.blame(try await checks.necessary(trials, toClear: finding))
    if further.isEmpty, !found.facts.contains(.undoClears) {
      let unread = try await checks.reads(of: finding, undoing: trials)
        .filter { !$0.isCovered(by: Set(finding.reads)) }
      if !unread.isEmpty {
        return try await test(failure, root: first, isDirect: isDirect, further: unread)
      }
    }
    if relapse == nil, !later.isComplete || sinceOnset.count > Self.maximumTrials {
      found.facts.remove(.neverPassed)
      checks.limits.insert("Only \(Self.maximumTrials) edits since the failure began were tested.")
    }
    guard !found.facts.contains(.undoClears) else { return found }
    if !onlyReveals, !isDirect, let latent = try await latentEdit(behind: found, besides: root) {
      return latent
    }
    guard let root else { return found }
    if let covered = try await coalescedEdit(behind: found, besides: root) { return covered }
    guard all.contains(root) else {
      return Candidate(unexplained: finding, "the repair of another fault revealed it")
    }
    guard standing.contains(root) else { return nil }
    // No edit shows that an object has gone with its namespace, or that a pod was deleted.
    if root.event.previousRevision == 0, try await checks.objects([root.event.subject]).isEmpty {
      return nil
    }
    // An edit cannot be undone while its object is gone.
    let last = standing.first { $0.event.key == root.event.key } ?? root
    return last.event.isDeletion && last != root
      ? Candidate(finding, since: last, onset: onset) : found
  }

  /// Returns as many of the first edits as can be tested. Some checks read the whole cluster, so
  /// those of unrelated namespaces only fill up.
  private func nearest(_ edits: [Change], to finding: Finding) -> [Change] {
    let related = graph.members + graph.dependents + finding.dependencies + [finding.subject]
    let namespaces = Set(related.map(\.namespace) + [""])
    func isNear(_ edit: Change) -> Bool {
      let subject = edit.event.subject
      return namespaces.contains(subject.isOne(of: .namespaces) ? subject.name : subject.namespace)
    }
    let kept = (edits.filter(isNear) + edits.filter { !isNear($0) }).prefix(Self.maximumTrials)
    let versions = Set(kept.map(\.event.version))
    return edits.filter { versions.contains($0.event.version) }
  }

  /// Seeks an edit just before `root`. A controller that sees several writes of an object at once
  /// names only the last as its cause.
  private func coalescedEdit(behind failure: Candidate, besides root: Change) async throws
    -> Candidate?
  {
    let last = root.event
    guard last.previousRevision > 0, last.instant < failure.onset ?? last.instant else {
      return nil
    }
    let recent = try await checks.edits(of: [last.subject], in: []).changes.filter {
      last.instant.seconds(since: $0.event.instant) < Self.coalescingSeconds
    }
    guard recent.contains(where: { $0.event.instant < last.instant }) else { return nil }
    var found = try await earlierEdit(behind: failure, besides: root, among: recent)
    found?.trigger = nil
    return found
  }

  /// Seeks an edit that no pod has started with.
  private func latentEdit(behind failure: Candidate, besides root: Change?) async throws
    -> Candidate?
  {
    guard let onset = failure.onset, failure.subject.isWorkload else {
      // Some checks of a route pass for as long as it has no pods.
      guard root?.isTrigger == true, root?.event.deletesPod == false else { return nil }
      return try await earlierEdit(behind: failure, besides: root, near: [], after: 0)
    }
    let ready = try await runs(of: failure.subject).filter { $0.ready != nil }
    guard let well = ready.first(where: { $0.end ?? checks.now >= onset }) ?? ready.last else {
      return nil
    }
    // The workload itself may have been edited while it was suspended or scaled to zero.
    let near: Set<Subject> = root?.isTrigger == true ? [failure.subject] : []
    return try await earlierEdit(behind: failure, besides: root, near: near, after: well.creation)
  }

  private func earlierEdit(
    behind failure: Candidate, besides root: Change?, near: Set<Subject>, after first: Revision
  ) async throws -> Candidate? {
    guard let finding = failure.finding else { return nil }
    let read = try await checks.edits(readBy: finding, near: near, after: first).changes
    return try await earlierEdit(behind: failure, besides: root, among: read)
  }

  /// Returns the newest edits without which a finding goes, if it did not show with one of them at first.
  private func earlierEdit(
    behind failure: Candidate, besides root: Change?, among read: [Change],
    since base: PastChecks.State? = nil
  ) async throws -> Candidate? {
    guard let finding = failure.finding, let onset = failure.onset else { return nil }
    let parts = Set(graph.members + [finding.subject])
    let edits = read.standing(keepsUndos: false, needed: Set(finding.reads)).filter {
      $0.event.revision != root?.event.revision && !$0.isTrigger
        && ($0.event.previousRevision > 0 || !parts.contains($0.event.subject))
    }
    let needed = try await checks.necessary(
      nearest(edits, to: finding).reversed(), toClear: finding, since: base)
    guard let edit = needed.last, edit.event.instant < onset else {
      if edits.count > Self.maximumTrials {
        checks.limits.insert("Only the last \(Self.maximumTrials) edits were tested.")
      }
      return nil
    }
    var found = Candidate(finding, since: edit, onset: onset)
    found.blame(needed.reversed())
    (found.facts, found.trigger) = ([.undoClears], failure.write?.version)
    found.evidence =
      "the fault did not show with this change at first, and goes in a copy without it"
    return found
  }
}

extension Candidate {
  /// Takes the edits whose undo clears the finding, if there are any.
  fileprivate mutating func blame(_ edits: [Change]) {
    guard let likeliest = edits.first else { return }
    // An object must be back before its edits can be undone.
    let first =
      edits.first { $0.event.key == likeliest.event.key && $0.event.isDeletion } ?? likeliest
    // Otherwise the present write has the chain of causes from that edit to the failure.
    if first.event.instant != began { write = first.event }
    (facts, field, companions) = (
      [.undoClears, .neverPassed], first.field, edits.filter { $0 != first }.map(\.event)
    )
    evidence =
      "the check has never passed with this change, and passes in a copy of the present without it"
      + (companions.isEmpty ? "" : " and the other \(companions.count == 1 ? "one" : "ones")")
  }
}
