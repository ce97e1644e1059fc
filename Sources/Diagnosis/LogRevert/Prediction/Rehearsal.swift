import ChangePlan
import ClusterFork
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogTools
import Logging
import PastCluster

/// The result of applying a plan to a fork with the executor that applies it to the cluster.
struct Rehearsal: Sendable {
  static let settleTimeout: Duration = .seconds(120)

  var forecast: Forecast = Forecast()
  var observed: ObservedDeletions = ObservedDeletions()
  /// The objects of `observed` as they were before the plan.
  var deletedObjects: [ObjectReference: JSONValue] = [:]
  /// The fields that made an update invalid, for objects that are valid as new ones.
  var immutableFields: [ObjectReference: [String]] = [:]
  var stuckPods: [StuckPod] = []

  static func run(_ plan: RevertPlan, _ input: RevertInput, in state: PastState, logger: Logger)
    async throws -> Rehearsal
  {
    try await withFork(of: state, logger: logger) { try await run(plan, input, in: $0, $1) }
  }

  /// Passes a new fork and its administrator's client to `body`, and stops both afterwards.
  static func withFork<Value>(
    of state: PastState, logger: Logger, _ body: (Fork, HTTPSClient) async throws -> Value
  ) async throws -> Value {
    try await Fork.run(state, logger: logger) { fork in
      let client = try HTTPSClient(
        configuration: fork.configuration, options: .init(userAgent: RevertExecutor.userAgent))
      defer { client.shutDown() }
      return try await body(fork, client)
    }
  }

  static func run(_ plan: RevertPlan, _ input: RevertInput, in fork: Fork, _ client: HTTPSClient)
    async throws -> Rehearsal
  {
    let executor = RevertExecutor(
      client: client, waiting: .untilIdle { await fork.settle(timeout: settleTimeout) },
      report: { _ in })
    // A fork of a recording has the recording's resource versions.
    var plan = plan
    for (index, step) in plan.steps.enumerated() where step.requiredVersion != nil {
      guard case .delete(let object) = step.action else { continue }
      plan.steps[index].requiredVersion = object.meta.resourceVersion
    }
    let applied = try await executor.apply(plan)
    let hasSettled = await fork.settle(timeout: settleTimeout)
    var rehearsal = Rehearsal(plan, input, applied, fork.outcome(), hasSettled: hasSettled)
    for failure in applied.rejected where failure.status.code == 422 {
      guard try await executor.isValidAsNewObject(failure.step) else { continue }
      let fields = Set(failure.status.causes.map(\.field)).subtracting([""]).sorted()
      rehearsal.immutableFields[failure.step.reference] = fields.isEmpty ? ["a field"] : fields
    }
    return rehearsal
  }
}

extension Rehearsal {
  /// Interprets the outcome of a fork. Pure.
  init(
    _ plan: RevertPlan, _ input: RevertInput, _ applied: RevertExecutor.Outcome,
    _ outcome: ForkOutcome, hasSettled: Bool
  ) {
    self.init()
    var outcome = outcome
    // The executor reports its own writes, some of which succeed at a later attempt.
    outcome.denials.removeAll(where: \.isFromClient)
    let findings = Consequences(outcome).findings
    forecast.consequences = findings.filter { !$0.kind.has(.restatedByRevert) }
      .map { "\($0.subject): \($0.message)" }
    stuckPods = StuckPod.all(in: outcome, after: Set(plan.steps.map(\.reference)))
    forecast.consequences += stuckPods.filter { $0.revision != nil }.map {
      "\($0.reference): stays unready with the former template until you delete the pod"
    }
    forecast.notSimulated = outcome.notSimulated
    addDeletions(in: outcome, after: plan)
    let isApplied = applied.applied == plan.steps.count
    observed.isComplete =
      isApplied && hasSettled && !findings.contains { $0.kind.has(.stallsFork) }

    forecast.rejections = applied.rejected.filter { !$0.isTimeout }.map(\.remark)
    let stalled = applied.rejected.filter(\.isTimeout).map(\.step.reference)
    if let first = stalled.first ?? applied.conflict?.reference {
      forecast.limits.append("The fork could not complete the write to \(first).")
    } else if !hasSettled {
      forecast.limits.append("The fork's controllers did not finish in time.")
    } else {
      var after = input.replacingPresent { outcome.after.object($0.prefix) }
      (after.overwrites, after.isComparison, after.immutableFields) = (true, true, [:])
      let announced = Set((plan.skipped + forecast.rejections).map(\.reference))
      forecast.differences = RevertPlanner.plan(after).differences.filter {
        !announced.contains($0.reference)
      }
    }
  }

  /// Records the objects of the cluster that the fork's controllers deleted or began to delete.
  private mutating func addDeletions(in outcome: ForkOutcome, after plan: RevertPlan) {
    var origins: [Revision: ObjectReference] = [:]
    // The predecessor of an object that the plan creates was being deleted already.
    var seen = Set(plan.steps.filter { $0.verb == "create" }.map(\.reference.prefix))
    for write in outcome.writes where !LoggedEvent.isInternal(write.key) {
      guard let reference = ObjectReference(key: write.key) else { continue }
      guard !write.provenance.agent.hasPrefix(RevertExecutor.userAgent) else {
        origins[write.revision] = origins[write.revision] ?? reference
        continue
      }
      origins[write.revision] = origins[write.provenance.cause]
      guard write.kind == .delete || write.provenance.verb.hasPrefix("delete"),
        !["events", "ipaddresses.networking.k8s.io", Regeneration.trafficReports].contains(
          reference.resource),
        seen.insert(write.key).inserted, let object = outcome.before.object(write.key)
      else { continue }
      deletedObjects[reference] = object
      observed.deletions.append(
        ObservedDeletions.Deletion(
          reference: reference,
          controller: String(write.provenance.user.split(separator: ":").last ?? "a controller"),
          origin: origins[write.revision]))
    }
  }
}
