/// The batches of actions that wait for this replica's disk.
struct SyncTracker: Sendable {
  /// The recent duration of a completed sync, in ticks.
  var recentTicks: Int = 0
  /// The age of the sync in flight, in ticks.
  private(set) var pendingTicks: Int = 0
  private var pendingBatches: Int = 0
  /// The number of pending batches up to the one with the newest vote.
  private var batchesUntilVote: Int = 0

  var ticks: Int { max(recentTicks, pendingTicks) }
  var isVotePending: Bool { batchesUntilVote > 0 }

  mutating func handOut(hasNewVote: Bool) {
    pendingBatches += 1
    if hasNewVote { batchesUntilVote = pendingBatches }
  }

  mutating func complete(batches: Int) {
    pendingBatches = max(0, pendingBatches - batches)
    batchesUntilVote = max(0, batchesUntilVote - batches)
    pendingTicks = 0
  }

  mutating func tick() {
    if pendingBatches > 0 { pendingTicks += 1 }
  }
}
