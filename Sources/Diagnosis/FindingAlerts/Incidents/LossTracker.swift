import ClusterChecks
import LogHistory

/// Holds back the losses of each change, because an object may be deleted only to be replaced. Pure.
struct LossTracker {
  typealias Loss = StepComparison.Effect

  private struct Batch {
    var before: ClusterState
    var previous: Incident.Moment
    var time: Int64
    var losses: [Loss]
  }

  /// Each batch keeps a state. Beyond this number, the oldest is judged early.
  private static let capacity: Int = 256

  private var batches: [Batch] = []

  /// The moment before the oldest change that is not yet judged.
  var position: Incident.Moment? { batches.first?.previous }

  mutating func add(
    _ losses: [Loss], from before: ClusterState, of previous: Incident.Moment, at time: Int64
  ) {
    var seen = Set(batches.flatMap { $0.losses.map(\.finding.identity) })
    let new = losses.filter { seen.insert($0.finding.identity).inserted }
    guard !new.isEmpty else { return }
    batches.append(Batch(before: before, previous: previous, time: time, losses: new))
  }

  /// Returns the losses up to a time that the present still has.
  mutating func confirm(through time: Int64, in present: ClusterState) -> [Loss] {
    var confirmed: [Loss] = []
    while let batch = batches.first, batch.time <= time || batches.count > Self.capacity {
      batches.removeFirst()
      let comparison = StateComparison(from: batch.before, to: present)
      let objects = Set(batch.losses.compactMap { Subject($0.write.key) })
      let lasting = Dictionary(objects.flatMap(comparison.losses).map { ($0.identity, $0) }) { $1 }
      confirmed += batch.losses.compactMap { loss in
        lasting[loss.finding.identity].map { Loss(finding: $0, write: loss.write) }
      }
    }
    return confirmed
  }
}
