import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Turns the ranked candidates into the answer and its reasons.
extension Investigation {
  private static let maximumOthers: Int = 3

  /// - Parameter status: A failure that the object's own status reports.
  func answer(status: StatusReason?) async throws -> Answer {
    let ranked = try await candidates()
    let answers = ranked.filter { $0.score >= Score.threshold || $0.write == nil }
    let chosen = answers.first { !$0.isTolerated } ?? answers.first
    guard let best = chosen else {
      var answer = answerWithoutFault(status: status)
      answer.faulty = (findings + accepted).first { $0.severity == .harm }?.subject
      let edit = edits.first { edit in
        graph.members.contains(edit.event.subject) && !edit.isTrigger
          && edit.edits.contains { $0.path.hasPrefix("spec") }
      }
      if answer.verdict == .healthy, let write = edit?.event {
        answer.lastEdit = try await trace(of: write.version)?.externalChange
      }
      return answer
    }
    var answer = Answer(verdict: .unexplained, subject: best.subject)
    (answer.failure, answer.evidence, answer.remedy) = (
      best.failure, best.evidence, best.kind?.remedy
    )
    answer.log = logs[best.subject] ?? logs[graph.root]
    if best.subject != graph.root, graph.members.contains(best.subject) {
      answer.dependent = graph.root
    }
    if let write = best.write, let trace = try await trace(of: write.version) {
      if let routine = trace.externalChange, routine.isRoutine, !question.includesRoutine {
        (answer.trigger, answer.evidence) = (
          routine, "it follows a routine write, which only `why --routine` gives as a cause"
        )
        return answer
      }
      answer.verdict = best.proof == nil ? .likely : .proven
      (answer.trace, answer.field, answer.proof) = (trace, best.field, best.proof)
      if best.isTolerated {
        answer.remedy =
          "Pods of \(graph.root) have started well since. If it does need \(best.subject), ask why about that."
      } else if !best.rivals.isEmpty {
        answer.remedy =
          "The pod also reads \(listed(best.rivals.map(\.description))), which could not be compared. Ask a user who may list that before you undo anything."
      } else if let change = trace.externalChange, !change.event.deletesPod {
        let later = try await laterEdit(than: change.event)
        (answer.laterEdit, answer.isUndone) = (
          later?.edit, later?.isUndo == true && best.proof == nil
        )
        if answer.isUndone {
          answer.remedy =
            "Wait for the pods to recover, or restart those that started with the change."
        } else {
          answer.undo = try await UndoAdvice(
            undoing: change, isSuspect: best.proof == nil, in: source)
        }
      }
    }
    if let start = best.trigger, let change = try await trace(of: start)?.externalChange,
      change.event.revision > answer.change?.event.revision ?? 0
    {
      answer.trigger = change
    }
    var seen = Set([
      best.write?.revision, answer.change?.event.revision, answer.trigger?.event.revision,
    ])
    let others = ranked.filter {
      $0.proof == nil && $0.subject == best.subject
        && ($0.isCleared || $0.score >= Score.threshold / 2)
    }
    for other in others where answer.verdict != .proven && answer.others.count < Self.maximumOthers
    {
      guard let write = other.write, seen.insert(write.revision).inserted,
        let change = try await trace(of: write.version)?.links.first?.change
      else { continue }
      answer.others.append(.init(change: change, clearance: other.isCleared ? other.evidence : nil))
    }
    return answer
  }

  /// Returns the failing checks and the losses, each with the write that began it.
  func reasons(for answer: Answer) async throws -> [Diagnosis.Finding] {
    let explained = Set(findings.filter { $0.severity == .harm && !$0.isSymptom }.map(\.subject))
    let isBroken = findings.contains { $0.subject == graph.root && $0.severity == .harm }
    var reasons: [Diagnosis.Finding] = []
    for finding in findings where !losses.contains(where: { $0.finding.isSameFault(as: finding) }) {
      let isOwn = finding.subject == graph.root
      // The object's own failure need not be repeated for each of its Services.
      guard isOwn || finding.severity == .harm || proofs[finding] != nil,
        !isBroken || !finding.dependencies.contains(graph.root),
        !finding.isSymptom || !explained.contains(finding.subject)
      else { continue }
      var proof = proofs[finding]
      if proof == nil, isOwn, !finding.isSymptom, finding.dependencies.isEmpty,
        question.finding == nil
      {
        proof = try await prove(finding)
      }
      if let proof {
        reasons.append(try await reason(finding, proof, answer))
      } else {
        let isAnswered = isOwn || finding.subject == answer.subject
        var reason = Diagnosis.Finding(finding, origin: isAnswered ? answer.trace : nil)
        if isAnswered { (reason.isSuspect, reason.undo) = (answer.verdict == .likely, answer.undo) }
        reasons.append(reason)
      }
    }
    if losses.count > Self.maximumSearches {
      checks.limits.insert("Only \(Self.maximumSearches) of \(losses.count) losses are listed.")
    }
    for (finding, edit) in losses.prefix(Self.maximumSearches) {
      reasons.append(
        try await reason(
          finding, Candidate(proving: finding, edit, onset: edit.event.instant), answer))
    }
    return reasons
  }

  private func reason(_ finding: Finding, _ proof: Candidate, _ answer: Answer) async throws
    -> Diagnosis.Finding
  {
    guard let write = proof.write?.version ?? proof.origin, let trace = try await trace(of: write)
    else {
      return Diagnosis.Finding(finding, origin: nil)
    }
    var reason = Diagnosis.Finding(finding, origin: trace)
    guard proof.write != nil, let change = trace.externalChange else { return reason }
    reason.isSuspect = proof.proof == nil
    if change.event.revision == answer.change?.event.revision {
      reason.undo = answer.undo
    } else if proof.proof != nil, findings.contains(finding), finding.severity == .harm,
      !change.event.deletesPod, !change.isRoutine
    {
      reason.undo = try await UndoAdvice(undoing: change, isSuspect: false, in: source)
    }
    return reason
  }

  /// Returns the newest write that has changed one of the same fields again, and whether it has put
  /// them all back.
  private func laterEdit(than write: LoggedEvent) async throws -> (edit: Change, isUndo: Bool)? {
    guard try await checks.objects([write.subject]).first?.revision ?? 0 > write.revision else {
      return nil
    }
    var query = ChangeQuery(after: write.revision - 1, through: checks.now.revision, limit: 100)
    query.filter.isExternalOnly = true
    guard query.after >= checks.oldest else { return nil }
    let changes = try await checks.source.writes(to: write.key, query).changes
    guard let first = changes.first,
      let last = changes.dropFirst().last(where: {
        $0.overwrites(first) && (write.session == nil || $0.event.session != write.session)
      }),
      // The history of the checks may have Secret values.
      let shown = try await source.lastChange(of: write.key, notAfter: last.event.revision)
    else { return nil }
    let rest = Change(event: last.event, previous: first.previous)
    let isUpdate = first.previous != nil && !write.isDeletion
    return (
      shown, !last.event.isRedacted && (isUpdate ? !rest.overwrites(first) : rest.edits.isEmpty)
    )
  }

  private func answerWithoutFault(status: StatusReason?) -> Answer {
    if let status, !graph.root.isWorkload || status.reason == "Terminating" {
      var answer = Answer(verdict: .unexplained, subject: graph.root)
      answer.failure = status.text
      return answer
    }
    let isBlind = checks.unreadable.contains {
      $0.namespace == graph.root.namespace && Checks.essential.contains($0.resource)
    }
    guard !isBlind else { return Answer(verdict: .unknown, subject: graph.root) }
    var answer = Answer(
      verdict: starting.isEmpty ? .healthy : .starting, subject: starting.min() ?? graph.root)
    let value = object(answer.subject)?.object ?? .null
    if let fault = accepted.first(where: { $0.subject == answer.subject }) {
      (answer.verdict, answer.failure) = (.accepted, fault.message)
    } else if answer.subject.isOne(of: .cronJobs), BatchV1.CronJob(value).status.hasFailedLast {
      (answer.verdict, answer.failure) = (.unexplained, "its last scheduled run did not succeed")
      answer.evidence = "the history has no failed pod of that run"
    } else if answer.verdict == .starting, AppsV1.Deployment(value).spec.paused == true {
      answer.remedy = "The rollout is paused; `kubectl rollout resume` continues it."
    }
    return answer
  }
}

extension BatchV1.CronJobStatus {
  fileprivate var hasFailedLast: Bool {
    active.isEmpty && lastScheduleTime?.seconds ?? 0 > lastSuccessfulTime?.seconds ?? 0
  }
}

extension Diagnosis.Finding {
  /// A missing object is named in place of the workload that needs it.
  fileprivate init(_ finding: ClusterChecks.Finding, origin: CausalTrace?) {
    let kind = finding.kind.rawValue
    self.init(
      key: finding.subject.key,
      reason: StatusReason(
        reason: kind.prefix(1).uppercased() + kind.dropFirst(), message: finding.message),
      origin: origin, check: finding.kind)
    guard let missing = finding.missing else { return }
    let onset = origin?.links.first?.change?.event
    let remover =
      onset?.key == missing.object.key ? (origin?.externalChange?.event ?? onset)?.who : nil
    key = missing.object.key
    reason =
      missing.key.map {
        StatusReason(
          reason: "MissingKey", subject: $0,
          message: remover.map { "removed by \($0)" } ?? "the object has no such key")
      }
      ?? StatusReason(
        reason: "Missing",
        message: remover.map { "deleted by \($0)" } ?? "\(finding.subject) needs it")
  }
}
