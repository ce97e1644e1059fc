import ChangeOwners
import ClusterChecks
import KubernetesClient
import KubernetesCore
import LogHistory
import LogRevert
import Logging

/// Reverts the writes of a `try` without a question. It keeps later edits and volume data.
struct TrialUndo: Sendable {
  /// A plan is made again after another writer or a failover has stopped it midway.
  private static let maximumPlans: Int = 5

  let history: TrialHistory
  let client: HTTPSClient
  let cluster: CommandTarget
  let reason: String
  /// The longest wait for a terminating object.
  let timeout: Duration
  let say: @Sendable (String) -> Void

  static func reverter(_ source: any LogSource, _ client: HTTPSClient, _ cluster: CommandTarget)
    -> Reverter
  {
    var logger = Logger(label: "taffrail.try")
    logger.logLevel = .critical
    var reverter = Reverter(source: source, client: client, cluster: cluster, logger: logger)
    reverter.isUnattended = true
    return reverter
  }

  /// Writes the former objects, and restarts the pods that hold undone values.
  ///
  /// - Returns: One line for each reason why the undo is incomplete or will not last.
  func run(_ changes: [Change]) async throws -> [String] {
    var (request, remainders) = (RevertRequest.undo(changes), [String]())
    var plan = try await plan(request)
    if !plan.dataLoss.isEmpty {
      remainders = plan.dataLoss.map { "\($0.reference): is kept, because it may hold data" }
      request = .undo(Self.withoutStorageCreations(changes))
      plan = try await self.plan(request)
    }
    remainders += plan.healings.map { healing in
      "\(healing.owner) \(healing.effect)." + (healing.undo?.command.map { " Run: \($0)" } ?? "")
    }
    for attempt in 1...Self.maximumPlans {
      guard plan.dataLoss.isEmpty else {
        return plan.dataLoss.map { "the undo was stopped, because it would destroy \($0)" }
      }
      for remark in plan.skipped + plan.tolerated where attempt == 1 { say("  \(remark)") }
      let failures = try await apply(plan)
      guard let failures, attempt < Self.maximumPlans, failures.isTransient else {
        remainders += failures?.lines ?? []
        break
      }
      plan = try await self.plan(request)
    }
    return try await remainders + restartStalePods(after: request) + differences(from: request)
  }

  /// Leaves out the writes to the claims, volumes and namespaces that the changes have created.
  static func withoutStorageCreations(_ changes: [Change]) -> [Change] {
    let created = changes.map(\.event).filter { event in
      event.previousRevision == 0
        && Subject(event.key)?.isOne(of: .persistentVolumeClaims, .persistentVolumes, .namespaces)
          == true
    }
    let kept = Set(created.map(\.key))
    return changes.filter { !kept.contains($0.event.key) }
  }

  private func plan(_ request: RevertRequest) async throws -> RevertPlan {
    try await history.read {
      try await Self.reverter($0, client, cluster).plan(request, overwrites: false)
    }
  }

  /// Returns nil if every step has succeeded.
  private func apply(_ plan: RevertPlan) async throws -> (lines: [String], isTransient: Bool)? {
    let executor = RevertExecutor(
      client: try await history.kept().converting(client), deletionTimeout: timeout
    ) { say("  \($0)") }
    do {
      let outcome = try await WriteContext.with(WriteCause(reason: reason)) {
        try await executor.apply(plan)
      }
      guard outcome.applied < plan.steps.count else { return nil }
      let remarks = outcome.failures + [outcome.conflict].compactMap(\.self)
      return (remarks.map(\.description), outcome.conflict != nil || outcome.wasUnavailable)
    } catch let status as APIStatus {
      return ([status.message], status.code >= 500)
    }
  }

  private func restartStalePods(after request: RevertRequest) async throws -> [String] {
    let stale = try await history.read {
      try await Self.reverter($0, client, cluster).staleWorkloads(after: request)
    }
    var remainders = stale.filter { !$0.canRestart }.map(\.description)
    for workload in stale where workload.canRestart {
      do {
        try await history.read { _ in
          try await WriteContext.with(WriteCause(reason: "restart after the \(reason)")) {
            try await workload.restart(with: client)
          }
        }
        say("  \(workload.reference) restarted")
      } catch let status as APIStatus {
        remainders.append("\(workload); the restart failed: \(status.message)")
      }
    }
    return remainders
  }

  private func differences(from request: RevertRequest) async throws -> [String] {
    try await history.read { source in
      try await Self.reverter(source, client, cluster).compare(request).differences
        .map(\.description)
    }
  }
}
