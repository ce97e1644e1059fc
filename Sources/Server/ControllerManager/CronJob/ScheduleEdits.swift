import JSONDocument
import KubernetesClient
import KubernetesCore

/// When the schedule or time zone of each CronJob was last seen to change. Pure.
///
/// The times of a new schedule that lie before the edit were never due, so they are not missed.
struct ScheduleEdits: Sendable {
  private struct Entry {
    var uid: String
    var generation: Int64
    var schedule: [String]
    var editedAt: Timestamp?
  }

  private var entries: [ObjectKey: Entry] = [:]

  /// Records a version of a CronJob; older versions than the last one are ignored.
  ///
  /// - Returns: The time of the last edit; nil if none was observed.
  @discardableResult
  mutating func observe(_ cronJob: BatchV1.CronJob, now: Timestamp) -> Timestamp? {
    var entry = Entry(
      uid: cronJob.metadata.uid, generation: cronJob.metadata.generation,
      schedule: [cronJob.spec.schedule, cronJob.spec.timeZone])
    if var known = entries[cronJob.json.key], known.uid == entry.uid {
      // An edit under a clock that was ahead must not stop the schedule once the clock is back.
      known.editedAt = known.editedAt.map { min($0, now) }
      entries[cronJob.json.key] = known
      if entry.generation <= known.generation { return known.editedAt }
      entry.editedAt = entry.schedule == known.schedule ? known.editedAt : now
    }
    entries[cronJob.json.key] = entry
    return entry.editedAt
  }

  mutating func forget(_ key: ObjectKey) { entries[key] = nil }
}
