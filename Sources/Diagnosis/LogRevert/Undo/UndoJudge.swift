import ChangeOwners
import ChangePlan
import ClusterChecks
import ClusterFork
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import Logging
import PastCluster
import RecordedLog

/// Plans and rehearses an owner's target state as a revert, but without the safeguards that only a
/// revert has.
struct UndoJudge: Sendable {
  let source: any LogSource
  /// The failing check that the undo must end; nil for a failure that no check shows.
  let fault: Finding?

  func verdict(on objects: [TargetObject]) async throws -> UndoVerdict {
    let revision = try await source.moment(.latest).revision
    let state = try await PastState(reading: source, at: revision, namespace: nil)
    var input = RevertInput()
    (input.overwrites, input.isByOwner, input.targetRevision) = (true, true, revision)
    input.isRecording = source.recording != nil
    for object in objects where object.target != object.present {
      guard let reference = ObjectReference(key: object.key) else { continue }
      let current = try await source.lastChange(of: object.key, notAfter: revision)?.event.object
      input.subjects.append(RevertSubject(object, reference, current: current))
    }
    var logger = Logger(label: "taffrail.undo")
    logger.logLevel = .critical
    let namespaces = Set(objects.compactMap { ObjectReference(key: $0.key)?.namespace })
    let claims = UndoVerdict.ClaimVisibility(state.coverage, namespaces: namespaces)
    return try await Rehearsal.withFork(of: state, logger: logger) { fork, client in
      try await verdict(
        on: input, in: fork, client, claims, lacksSecrets: !state.redactedNamespaces.isEmpty)
    }
  }

  private func verdict(
    on input: RevertInput, in fork: Fork, _ client: HTTPSClient,
    _ claims: UndoVerdict.ClaimVisibility, lacksSecrets: Bool
  ) async throws -> UndoVerdict {
    var plan = RevertPlanner.plan(input)
    var cluster = try await RevertReader(source: source, client: client)
      .objects(affectedBy: plan.steps, target: input.targetRevision)
    // A safeguard keeps only objects that existed at the target.
    cluster.targetUIDs = [:]
    var rehearsal = Rehearsal()
    if plan.conflicts.isEmpty { rehearsal = try await Rehearsal.run(plan, input, in: fork, client) }
    cluster.present.merge(rehearsal.deletedObjects) { read, _ in read }
    plan.addCascade(in: cluster, observed: rehearsal.observed)
    plan.forecast = rehearsal.forecast
    var verdict = UndoVerdict(plan, objects: cluster.present, claims: claims)
    verdict.stuckPods = rehearsal.stuckPods
    for pod in rehearsal.stuckPods { try await pod.delete(with: client) }
    let hasSettled = await fork.settle(timeout: Rehearsal.settleTimeout)
    let outcome = fork.outcome()
    verdict.harms = Consequences(outcome).findings.filter {
      $0.severity == .harm && !$0.isAccepted && !$0.kind.has(.restatedByRevert)
    }
    if hasSettled, rehearsal.forecast.limits.isEmpty {
      verdict.healing = healing(in: outcome, lacksSecrets: lacksSecrets)
    }
    return verdict
  }

  private func healing(in outcome: ForkOutcome, lacksSecrets: Bool) -> UndoVerdict.Healing {
    // A copy's pods never crash, and no operator writes a status there.
    guard let fault, !fault.isSymptom, !fault.kind.has(.repeatsStatus) else { return .untested }
    func shows(_ state: ClusterState) -> Bool {
      Checks.examine([fault.subject], in: state, check: fault.check).findings.contains {
        $0.isSameFault(as: fault) && [.harm, fault.severity].contains($0.severity)
      }
    }
    guard shows(outcome.stateBefore) else { return .untested }
    guard shows(outcome.stateAfter) else { return .heals }
    return lacksSecrets && fault.missing?.object.isOne(of: .secrets) == true ? .untested : .remains
  }
}

extension RevertSubject {
  /// Changes `current` as the target changes the version that the owner's search has read.
  fileprivate init(_ object: TargetObject, _ reference: ObjectReference, current: JSONValue?) {
    var target = object.target
    if let base = object.present, let wanted = target, let current {
      target = ThreeWayMerge(base: base, target: wanted, current: current).result
      // The planner leaves an object alone whose version is that of the target.
      target?.meta.resourceVersion = ""
      target?.meta.uid = current.meta.uid
    }
    self.init(reference: reference, scope: .write(current), target: target, current: current)
  }
}
