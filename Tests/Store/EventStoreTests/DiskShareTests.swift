import Foundation
import TestSupport
import Testing

@testable import EventStore

/// What a replica makes of the size of its disk.
@Suite struct DiskShareTests {
  @Test func floorDependsOnTheDisk() {
    #expect(SpaceGuard.floor(total: 10 << 20) == 1 << 20)
    #expect(SpaceGuard.floor(total: 100 << 20) == 5 << 20)
    #expect(SpaceGuard.floor(total: 1 << 40) == 64 << 20)
  }

  /// What a replica takes anyway is not less where there is room for it.
  @Test func largeDisksAreUsedAsBefore() {
    var configuration = ReplicaConfiguration(clusterID: 7, id: 1, dataDirectory: "/")
    func figures() -> [Int] {
      [
        configuration.keptLogBytes, configuration.segmentBytes, configuration.pendingBytes,
        configuration.waitingLogBytes, configuration.writeAheadLogBytes, configuration.historyBytes,
      ]
    }
    let unbounded = figures()
    configuration.diskBytes = 16 << 30
    #expect(figures() == unbounded)
    configuration.diskBytes = 128 << 20
    #expect(figures().reduce(0, +) < 80 << 20)
  }

  /// The copy that a peer needs, or the state that one sends, must fit beside the largest database, with
  /// the log and what is kept free.
  @Test(arguments: [24 << 20, 64 << 20, 256 << 20, 1 << 30, 1300 << 20, 2 << 30, 16 << 30])
  func twoDatabasesFit(disk: Int) {
    var configuration = ReplicaConfiguration(clusterID: 7, id: 1, dataDirectory: "/")
    configuration.diskBytes = disk
    let log = configuration.keptLogBytes + 2 * configuration.segmentBytes
    let floor = Int(SpaceGuard.floor(total: UInt64(disk)))
    let free = 2 * floor + configuration.reserveBytes(floorBytes: floor)
    #expect(2 * configuration.stateBytes + log + free <= disk)
    #expect(configuration.recentHistoryBytes > configuration.historyBytes)
    #expect(configuration.recentHistoryBytes < configuration.stateBytes)
  }

  /// Looks at 100 bytes as the floor and 800 as the largest state, each with whether the disk is then short
  /// of space and whether the state is too large.
  @Test(arguments: [
    [(99, 0, true, false), (150, 0, true, false), (200, 0, false, false), (100, 0, false, false)],
    [(500, 801, false, true), (500, 750, false, true), (500, 700, false, false)],
    // A state that is no larger than it may be doesn't keep a disk full that had another reason.
    [(99, 750, true, false), (500, 750, false, false)],
    [(99, 801, true, true), (500, 801, false, true), (150, 700, false, false)],
  ])
  func eachReasonToBeFullEndsByItself(looks: [(UInt64, Int, Bool, Bool)]) {
    var fill = DiskFill()
    for (free, database, isShort, isLarge) in looks {
      fill.update(freeBytes: free, floorBytes: 100, databaseBytes: database, stateBytes: 800)
      #expect(fill.isShort == isShort && fill.isLarge == isLarge, "\(free) free, \(database) used")
    }
    #expect(!fill.isFull)
    fill.ranFull()
    #expect(fill.isFull)
    fill.spaceIsUnknown()
    #expect(!fill.isFull)
  }

  /// Each folder's name stands in the one above.
  @Test func whatHoldsNewFoldersIsSynced() throws {
    let directory = try TemporaryDirectory()
    let path = (directory.path as NSString).standardizingPath
    #expect(FolderSync.missing(path + "/a/b/c") == [path + "/a/b", path + "/a", path])
    #expect(FolderSync.missing(path).count == 1)
    #expect(FolderSync.missing("none") == ["."])
    #expect(FolderSync.sync(path))
    #expect(!FolderSync.sync(path + "/a"))
  }

  /// A crash may have left one that takes no space; and what is given up is taken back.
  @Test func aReserveTakesSpaceAndGivesItInSteps() throws {
    let directory = try TemporaryDirectory()
    let reserve = SpaceReserve(path: directory.path + "/reserve")
    #expect(!reserve.give())
    #expect(FileManager.default.createFile(atPath: reserve.path, contents: Data()))
    let bytes = 2 * SpaceReserve.stepBytes + 100_000
    func taken() throws -> Int {
      var status = stat()
      #expect(stat(reserve.path, &status) == 0)
      #expect(Int(status.st_blocks) * 512 >= Int(status.st_size))
      return Int(status.st_size)
    }
    for _ in 0..<2 {
      reserve.take(bytes: bytes)
      #expect(try taken() == bytes)
      #expect(reserve.give())
      #expect(try taken() == bytes - SpaceReserve.stepBytes)
    }
    #expect(reserve.give() && reserve.give() && !reserve.give())
    #expect(!FileManager.default.fileExists(atPath: reserve.path))
  }

  @Test func aFileSystemThatDoesNotTellIsNotFull() {
    #expect(DataDirectory.space(at: "/") != nil)
    #expect(DataDirectory.space(at: "/proc") == nil)
    #expect(DataDirectory.space(at: "/none") == nil)
  }
}
