import ChangeOwners
import ChangePlan
import ClusterFork
import KubernetesClient
import LogHistory
import LogRevert

/// The undo of a change, as planned in the fork in which the change was made.
struct UndoPreview: Sendable {
  /// The data that the change or its undo would destroy, each with its object.
  private(set) var losses: [String]
  /// The objects that the undo would leave different.
  private(set) var remainders: [String] = []
  private(set) var ownerWarnings: [String] = []

  init(of report: PlanReport, in fork: Fork, cluster: CommandTarget) async throws {
    losses = report.consequences.findings.filter(\.isLossOfData).map {
      "\($0.subject): \($0.message)"
    }
    guard losses.isEmpty else { return }
    let history = fork.history()
    var changes: [Change] = []
    for write in fork.outcome().writes where write.isFromClient && !write.isBookkeeping {
      changes += [try await history.lastChange(of: write.key, notAfter: write.revision)]
        .compactMap(\.self)
    }
    guard !changes.isEmpty else { return }
    let client = try HTTPSClient(
      configuration: fork.configuration, options: .init(userAgent: RevertExecutor.userAgent))
    defer { client.shutDown() }
    let plan = try await TrialUndo.reverter(history, client, cluster).plan(
      .undo(changes), overwrites: false)
    losses = plan.dataLoss.map { "\($0.reference): in an undo, \($0.text)" }
    remainders = (plan.skipped + plan.lastingDifferences).map(\.description)
    ownerWarnings = try await Self.ownerWarnings(about: changes, in: history, cluster: cluster)
  }

  /// Returns the lines on the owners that would put the former state back.
  static func ownerWarnings(
    about changes: [Change], in source: any LogSource, cluster: CommandTarget
  ) async throws -> [String] {
    try await Ownership(in: source, cluster: cluster).corrections(of: changes).map {
      "Warning: \($0.write.event.objectName) belongs to \($0.healing.owner), which has its former "
        + "state and \($0.healing.effect)."
        + ($0.healing.pause.map { " To pause it: \($0)" } ?? "")
    }
  }
}
