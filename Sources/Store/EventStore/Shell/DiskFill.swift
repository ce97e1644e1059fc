/// Whether a disk counts as full, by what is free on it and by what the objects take of it.
///
/// Each reason comes and goes at levels of its own, so that neither flickers, nor keeps what the
/// other began.
struct DiskFill: Equatable {
  /// Too little is free: files are to make room.
  private(set) var isShort = false
  /// The objects take more than a state may: only fewer of them help.
  private(set) var isLarge = false

  var isFull: Bool { isShort || isLarge }

  /// A write found no space.
  mutating func ranFull() { isShort = true }

  /// Where it is not known how much is free, the next write tells.
  mutating func spaceIsUnknown() { self = DiskFill() }

  /// Takes a new look, at `freeBytes` of which `floorBytes` are to stay free, and at a database of
  /// `databaseBytes` where `stateBytes` are the most.
  mutating func update(freeBytes: UInt64, floorBytes: UInt64, databaseBytes: Int, stateBytes: Int) {
    isShort = freeBytes < (isShort ? floorBytes * 2 : floorBytes)
    isLarge = databaseBytes > (isLarge ? stateBytes / 8 * 7 : stateBytes)
  }
}
