import ChangeOwners
import KubernetesClient
import LogTools
import Logging
import PastCluster

/// Plans a revert, predicts its effects in a fork, and compares the cluster with its target.
public struct Reverter: Sendable {
  /// Whether a plan leaves out what is in conflict, and what only a controller can restore, in place
  /// of failing. It also replaces an immutable object that nobody else has changed.
  package var isUnattended: Bool = false
  private let reader: RevertReader
  private let logger: Logger

  /// - Parameter source: Should be opened with Secret values. Secrets that stay redacted are skipped.
  public init(
    source: any LogSource, client: any KubernetesClient, cluster: CommandTarget, logger: Logger
  ) {
    reader = RevertReader(source: source, client: source.converting(client), cluster: cluster)
    self.logger = logger
  }

  /// Returns the plan with its safeguards and its predicted effects. Writes nothing to the cluster.
  ///
  /// - Parameter overwrites: Overwrites later changes and replaces immutable objects, instead of
  ///   reporting conflicts.
  public func plan(_ request: RevertRequest, overwrites: Bool) async throws -> RevertPlan {
    var input = try await input(for: request)
    (input.overwrites, input.skipsConflicts) = (overwrites, isUnattended)
    try await reader.addUnloggedContents(to: &input)
    var plan: RevertPlan
    (plan, input.immutableFields) = try await predict(input)
    if !input.immutableFields.isEmpty { plan = try await predict(input).plan }
    for rejection in plan.forecast.rejections
    where plan.steps.contains(where: { $0.isReplacement && $0.reference == rejection.reference }) {
      input.rejectedReplacements[rejection.reference] = rejection.text
    }
    if !input.rejectedReplacements.isEmpty { plan = try await predict(input).plan }
    plan.healings = try await reader.healings(after: plan, for: request)
    return plan
  }

  /// Returns a plan whose `differences` and `tolerated` compare the cluster with the target.
  public func compare(_ request: RevertRequest) async throws -> RevertPlan {
    var input = try await input(for: request)
    (input.overwrites, input.isComparison) = (true, true)
    return RevertPlanner.plan(input)
  }

  /// Returns the workloads whose pods still hold a value or token that `request` has undone.
  public func staleWorkloads(after request: RevertRequest) async throws -> [StaleWorkload] {
    try await reader.staleWorkloads(after: reader.input(for: request))
  }

  private func input(for request: RevertRequest) async throws -> RevertInput {
    var input = try await reader.input(for: request)
    for index in input.subjects.indices where isUnattended {
      if input.subjects[index].role == .named { input.subjects[index].role = .member }
      input.subjects[index].isWrittenBySystem = false
    }
    return input
  }

  private func predict(_ input: RevertInput) async throws
    -> (plan: RevertPlan, immutableFields: [ObjectReference: [String]])
  {
    var plan = RevertPlanner.plan(input)
    guard !plan.steps.isEmpty else { return (plan, [:]) }
    let target = input.targetRevision
    var cluster = try await reader.objects(affectedBy: plan.steps, target: target)
    try await reader.addVolumes(to: &cluster, steps: plan.steps, observed: nil, target: target)
    var safeguarded = plan
    safeguarded.addCascade(in: cluster)
    guard plan.conflicts.isEmpty else { return (safeguarded, [:]) }

    let rehearsal = try await rehearse(safeguarded, input)
    cluster.present.merge(rehearsal.deletedObjects) { read, _ in read }
    try await reader.addVolumes(
      to: &cluster, steps: plan.steps, observed: rehearsal.observed, target: target)
    plan.addCascade(in: cluster, observed: rehearsal.observed)
    plan.forecast = rehearsal.forecast
    if plan.steps.contains(where: { $0.verb == "delete" }) {
      plan.withheldResources = cluster.withheldResources.union(plan.withheldResources).sorted()
    }
    return (plan, rehearsal.immutableFields)
  }

  /// A fork that fails must not prevent a recovery. The prediction then assumes the worst.
  private func rehearse(_ plan: RevertPlan, _ input: RevertInput) async throws -> Rehearsal {
    do {
      let revision = try await reader.source.moment(.latest).revision
      let state = try await PastState(reading: reader.source, at: revision, namespace: nil)
      return try await Rehearsal.run(plan, input, in: state, logger: logger)
    } catch {
      try Task.checkCancellation()
      var rehearsal = Rehearsal()
      rehearsal.forecast.limits = ["The plan could not be tried in a fork: \(error)"]
      return rehearsal
    }
  }
}
