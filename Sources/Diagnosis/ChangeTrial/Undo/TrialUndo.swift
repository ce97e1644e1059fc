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
  /// - Returns: One line for each reason why the undo is incomplete or will not last, and whether it
  ///   had anything to write.
  func run(_ changes: [Change]) async throws -> (remainders: [String], hasWritten: Bool) {
    var (request, remainders) = (RevertRequest.undo(changes), [String]())
    var plan = try await plan(request)
    if !plan.dataLoss.isEmpty {
      remainders = plan.dataLoss.map { "\($0.reference): is kept, because it may hold data" }
      let objects = Dictionary(grouping: changes, by: \.event.key).sorted { $0.key < $1.key }
      let harmless = try await harmless(among: objects.map(\.value)[...], isKnownToLose: true)
      let left = Set(objects.map(\.key)).subtracting(harmless.map(\.event.key))
        .subtracting(plan.dataLoss.map(\.reference.prefix))
      remainders += left.sorted().compactMap(Subject.init).map {
        "\($0): its undo would delete data"
      }
      guard !harmless.isEmpty else { return (remainders, false) }
      request = .undo(harmless.sorted { $0.event.revision < $1.event.revision })
      plan = try await self.plan(request)
    }
    let hasWritten = !plan.steps.isEmpty
    remainders += plan.healings.map { healing in
      "\(healing.owner) \(healing.effect)." + (healing.undo?.command.map { " Run: \($0)" } ?? "")
    }
    for attempt in 1...Self.maximumPlans {
      guard plan.dataLoss.isEmpty else {
        return (plan.dataLoss.map { "the undo was stopped, because it would destroy \($0)" }, false)
      }
      for remark in plan.skipped + plan.tolerated where attempt == 1 { say("  \(remark)") }
      let failures = try await apply(plan)
      guard let failures, attempt < Self.maximumPlans, failures.isTransient else {
        remainders += failures?.lines ?? []
        break
      }
      plan = try await self.plan(request)
    }
    remainders += try await restartStalePods(after: request) + differences(from: request)
    return (remainders, hasWritten)
  }

  /// Returns the writes of the objects whose undo destroys no data. It halves their number, so that a
  /// few such objects cost a few forks.
  private func harmless(among objects: ArraySlice<[Change]>, isKnownToLose: Bool = false)
    async throws -> [Change]
  {
    let changes = objects.joined().sorted { $0.event.revision < $1.event.revision }
    if !isKnownToLose, try await plan(.undo(changes)).dataLoss.isEmpty { return changes }
    guard objects.count > 1 else { return [] }
    let half = objects.count / 2
    return try await harmless(among: objects.prefix(half))
      + harmless(among: objects.dropFirst(half))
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
      let comparison = try await Self.reverter(source, client, cluster).compare(request)
      return (comparison.differences + comparison.lastingDifferences).map(\.description)
    }
  }
}
