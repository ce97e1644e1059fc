import Keyspace
import MetricFamilies
import Raft
import Synchronization

/// Figures that one thread sets and others show.
///
/// `@unchecked Sendable`: every access is under the monitor's lock.
final class ReplicaStatistics: @unchecked Sendable {
  private let monitor = Monitor()
  private var values = (
    logBytes: 0, logFirstIndex: LogIndex(0), checkpoint: LogIndex(0), durable: LogIndex(0),
    databaseBytes: 0
  )

  private var logFigures = LogFigures()

  private var maintenance: [String: String] = [:]
  /// The error of each maintenance task whose latest run failed.
  var maintenanceErrors: [String: String] { monitor.withLock { maintenance } }

  /// Records a run of a maintenance task; nil for a success.
  func record(_ task: String, error: (any Error)?) {
    monitor.withLock { maintenance[task] = error.map { "cannot \(task): \($0)" } }
  }

  let usage: Mutex<KeyspaceUsage> = Mutex(KeyspaceUsage())

  private let barriersAlone = Atomic(0)
  /// Consistent reads that a replica without peers has answered without its core.
  var localBarriers: Int { barriersAlone.load(ordering: .relaxed) }

  func countLocalBarrier() { barriersAlone.add(1, ordering: .relaxed) }

  /// What the log's thread has done.
  struct LogFigures: Sendable {
    var appends = LatencyHistogram()
    var syncs = LatencyHistogram()
    var entries = 0
    var segments = 0
  }

  private var lastSync: UInt64 = 0
  var lastSyncNanoseconds: UInt64 { monitor.withLock { lastSync } }

  var log: LogFigures { monitor.withLock { logFigures } }

  /// A group of entries was appended and synced, each of which took so long.
  func appended(entries: Int, nanoseconds: UInt64, syncNanoseconds: UInt64) {
    monitor.withLock {
      logFigures.entries += entries
      lastSync = syncNanoseconds
      logFigures.appends.record(nanoseconds: nanoseconds)
      logFigures.syncs.record(nanoseconds: syncNanoseconds)
    }
  }

  func update(segments: Int) { monitor.withLock { logFigures.segments = segments } }

  var logBytes: Int { monitor.withLock { values.logBytes } }
  var logFirstIndex: LogIndex { monitor.withLock { values.logFirstIndex } }
  var checkpoint: LogIndex { monitor.withLock { values.checkpoint } }

  func update(logBytes: Int, logFirstIndex: LogIndex) {
    monitor.withLock {
      values.logBytes = logBytes
      values.logFirstIndex = logFirstIndex
    }
  }

  /// The entry up to which the state on disk would survive a loss of power.
  var durable: LogIndex { monitor.withLock { values.durable } }

  func update(durable: LogIndex) { monitor.withLock { values.durable = durable } }

  /// What the database takes; 0: not known yet.
  var databaseBytes: Int { monitor.withLock { values.databaseBytes } }

  func update(databaseBytes: Int) { monitor.withLock { values.databaseBytes = databaseBytes } }

  func update(checkpoint: LogIndex) { monitor.withLock { values.checkpoint = checkpoint } }
}
