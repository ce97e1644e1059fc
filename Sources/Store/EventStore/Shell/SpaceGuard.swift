import Keyspace

/// Watches over free space, so that writes are refused while there is still enough of it to
/// finish and clean up what is under way.
///
/// Used by one thread.
final class SpaceGuard {
  struct Look {
    var isFull: Bool
    var hasChanged: Bool
    /// Files are to make room, not objects.
    var isShort: Bool
    /// Why the disk counts as full.
    var reason: String
  }

  /// Looked at this often, and after some part of what is kept free was written.
  private static let intervalNanoseconds: UInt64 = 500_000_000
  /// What a new leader writes before anything can be committed, and what deletes.
  static let smallBytes = 64 << 10

  private let directory: DataDirectory
  private var configuration: ReplicaConfiguration
  private let statistics: ReplicaStatistics
  private var fill = DiskFill()
  private var appendedBytes = 0
  private var lookBytes = 0
  private(set) var nextCheck: UInt64 = 0

  init(
    directory: DataDirectory, configuration: ReplicaConfiguration, statistics: ReplicaStatistics
  ) {
    self.directory = directory
    self.configuration = configuration
    self.statistics = statistics
  }

  var path: String { directory.path }

  /// Of entries written to the log at once, beside its segments.
  var pieceBytes: Int { configuration.segmentBytes / 2 }

  /// A write found the disk full.
  func ranFull() {
    fill.ranFull()
    nextCheck = 0
  }

  /// Gives up some of what was set aside for when there is no space at all; false where that is gone.
  func giveReserve() -> Bool { directory.reserve.give() }

  /// Looks whether the disk counts as full; `nil` where the last look is not an interval ago.
  func look(databaseLags: @autoclosure () -> Bool) -> Look? {
    let now = monotonicNanoseconds()
    guard now >= nextCheck else { return nil }
    nextCheck = now + Self.intervalNanoseconds
    let before = fill
    guard let space = directory.space() else {
      fill.spaceIsUnknown()
      return before.isFull
        ? Look(isFull: false, hasChanged: true, isShort: false, reason: "") : nil
    }
    let floor = Self.floor(total: space.total)
    appendedBytes = 0
    lookBytes = Int(floor / 4)
    // It may have grown since the start.
    configuration.share(diskOf: space.total)
    let (databaseBytes, stateBytes) = (statistics.databaseBytes, configuration.stateBytes)
    fill.update(
      freeBytes: space.free, floorBytes: floor, databaseBytes: databaseBytes,
      stateBytes: stateBytes)
    let reserveBytes = configuration.reserveBytes(floorBytes: Int(floor))
    // What is given up for the database is taken back once that has all. Deletions need some space too.
    if !fill.isShort || space.free > UInt64(reserveBytes + Self.smallBytes) && !databaseLags() {
      directory.reserve.take(bytes: reserveBytes)
    }
    return Look(
      isFull: fill.isFull, hasChanged: fill != before, isShort: fill.isShort,
      reason: fill.isShort
        ? "\(space.free) bytes are free"
        : "objects use \(databaseBytes) bytes and the limit is \(stateBytes); delete some objects")
  }

  /// Whether the log may take so many bytes more.
  ///
  /// The last half of what is kept free is for the database, as long as that lacks something: the
  /// log can give up only what the database has.
  func admits(_ bytes: Int, databaseLags: @autoclosure () -> Bool) -> Bool {
    appendedBytes += bytes
    let isLookDue = appendedBytes >= lookBytes
    if isLookDue { nextCheck = 0 }
    guard isLookDue || fill.isFull, bytes > Self.smallBytes, databaseLags(),
      let space = directory.space()
    else { return true }
    return space.free >= Self.floor(total: space.total) / 2 + UInt64(bytes)
  }

  /// Bytes kept free: a twentieth of the disk, within 1 and 64 MiB.
  static func floor(total: UInt64) -> UInt64 { min(max(total / 20, 1 << 20), 64 << 20) }
}
