import Foundation
import Keyspace
import TestSupport
import Testing

@testable import EventStore

/// A small file system of its own, which needs root.
private final class SmallDisk: Sendable {
  /// Not even root may mount in most containers.
  static let canBeMade = geteuid() == 0 && (try? SmallDisk(megabytes: 1)) != nil

  let path: String

  init(megabytes: Int) throws {
    path = NSTemporaryDirectory() + "taffrail-disk-" + UUID().uuidString
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    guard mount("tmpfs", path, "tmpfs", 0, "size=\(megabytes)m") == 0 else {
      rmdir(path)
      throw POSIXError(.EPERM)
    }
  }

  deinit {
    umount2(path, Int32(MNT_DETACH))
    rmdir(path)
  }

  private var filler: String { path + "/filler" }

  /// Has somebody else's file take all but so many bytes.
  func fill(leaving bytes: Int) {
    var space = statvfs()
    statvfs(path, &space)
    var left = Int(space.f_bavail) * Int(space.f_frsize) - bytes
    let descriptor = open(filler, O_WRONLY | O_CREAT | O_APPEND, 0o600)
    defer { close(descriptor) }
    let zeros = [UInt8](repeating: 0, count: 1 << 16)
    while left > 0 {
      let count = write(descriptor, zeros, min(left, zeros.count))
      if count <= 0 { break }
      left -= count
    }
  }

  func empty() { unlink(filler) }
}

/// Each with a disk of its own that is nearly too small.
@Suite(.serialized, .enabled(if: SmallDisk.canBeMade, "mounting a small disk needs root"))
struct FullDiskTests {
  private static let value = noise(100_000, seed: 1)

  private static func start(_ disk: SmallDisk, deadlineTicks: Int = 500) async throws -> Replica {
    try await Replica.start(
      configuration: ReplicaConfiguration(
        clusterID: 7, id: 1, dataDirectory: disk.path + "/data", deadlineTicks: deadlineTicks),
      logger: quietLogger())
  }

  private static func write(_ key: String) -> Transaction {
    Transaction(
      mutations: [.put(key: Key(key), value: value, revisionOffset: nil)],
      provenance: Provenance(user: "tester", verb: "update"),
      // Of now, so that history does not go for its age.
      timeMilliseconds: wallClockMilliseconds())
  }

  /// Tries as long as a write is refused, which only ends where the replica makes room.
  private static func writeWhenTaken(_ key: String, _ replica: Replica) async throws {
    _ = try await poll("write \(key) to be taken") { try? await replica.commit(write(key)) }
  }

  private static func countsAsFull(_ replica: Replica) async throws {
    _ = try await poll("the disk to count as full") {
      await replica.status()?.diskIsFull == true ? true : nil
    }
  }

  @Test func writesAreRefusedUntilThereIsSpace() async throws {
    let disk = try SmallDisk(megabytes: 24)
    var replica = try await Self.start(disk)
    for key in ["a", "b"] { _ = try await commitThroughFailure(replica, put(key, "1")) }
    disk.fill(leaving: 600 << 10)
    try await Self.countsAsFull(replica)
    let refusal = await #expect(throws: StoreError.self) { try await replica.commit(put("c", "1")) }
    if case .noSpace = refusal {} else { Issue.record("\(String(describing: refusal))") }
    #expect(replica.current().text("a") == "1")
    _ = try await commitThroughFailure(replica, delete("a"))
    #expect(replica.current().text("a") == nil)
    await replica.shutdown()

    // To the last byte, for one that starts.
    disk.fill(leaving: 0)
    replica = try await Self.start(disk)
    #expect(replica.current().text("a") == nil)
    #expect(replica.current().text("b") == "1")
    _ = try await commitThroughFailure(replica, delete("b"))
    disk.empty()
    try await Self.writeWhenTaken("c", replica)
    await replica.shutdown()
    replica = try await Self.start(disk)
    #expect(replica.current().text("b") == nil)
    #expect(replica.current().get(Key("c"))?.value == Self.value)
    await replica.shutdown()
  }

  /// Log and history would each be several times what the disk has.
  @Test func theLogMakesRoomForWhatTheDatabaseHas() async throws {
    let disk = try SmallDisk(megabytes: 80)
    var replica = try await Self.start(disk)
    for number in 0..<40 { try await Self.writeWhenTaken("kept/\(number)", replica) }
    for _ in 0..<2_000 { try await Self.writeWhenTaken("changed", replica) }
    await replica.shutdown()
    replica = try await Self.start(disk)
    for number in 0..<40 {
      #expect(replica.current().get(Key("kept/\(number)"))?.value == Self.value)
    }
    #expect(replica.current().revision == 2_040)
    await replica.shutdown()
  }

  @Test func deletedObjectsMakeRoomForOthers() async throws {
    let disk = try SmallDisk(megabytes: 48)
    let replica = try await Self.start(disk)
    for round in 0..<3 {
      var count = 0
      var refusal: StoreError?
      while refusal == nil, count < 1_000 {
        do throws(StoreError) {
          _ = try await replica.commit(Self.write("\(round)/\(count)"))
          count += 1
        } catch {
          // Any other says to try again.
          if case .noSpace = error { refusal = error }
        }
      }
      #expect(refusal != nil && count > 50, "\(count) objects")
      for number in 0..<count {
        _ = try await poll("a deletion") { try? await replica.commit(delete("\(round)/\(number)")) }
      }
      try await Self.writeWhenTaken("after/\(round)", replica)
    }
    #expect(replica.current().count(from: Key(""), to: nil) == 3)
    await replica.shutdown()
  }

  /// Else what SQLite's write-ahead log takes would be lost for as long as the disk stays full.
  @Test func whatIsCommittedHasSpaceInTheDatabase() throws {
    let disk = try SmallDisk(megabytes: 24)
    let (projection, _) = try openProjection(disk.path)
    var state = KeyspaceState()
    try projection.write(
      batch: (1...40).map { AppliedEntry(index: $0, term: 1, Self.write("kept/\($0)"), to: &state) }
    )
    disk.fill(leaving: 0)
    func logBytes() throws -> Int {
      let path = projection.path + "-wal"
      return try FileManager.default.attributesOfItem(atPath: path)[.size] as? Int ?? 0
    }
    #expect(try logBytes() > 4_000_000)
    try projection.emptyWriteAheadLog()
    #expect(try logBytes() == 0)
  }

  /// Somebody else takes what is left while much is written, and gives it back after a restart.
  @Test(arguments: [0, 500_000])
  func aDiskThatFillsUpUnderLoadIsUsedAgain(leaving bytes: Int) async throws {
    let disk = try SmallDisk(megabytes: 64)
    var acknowledged = 0
    for round in 0..<3 {
      // What the log has no space for is given up soon.
      let replica = try await Self.start(disk, deadlineTicks: 100)
      acknowledged += await withTaskGroup { group in
        for writer in 0..<16 {
          group.addTask {
            var count = 0
            for number in 0..<60 {
              // Once it is full, all that waits has the same answer.
              guard (try? await replica.commit(Self.write("\(writer)/\(number % 4)"))) != nil
              else { break }
              count += 1
              if writer == 0, number == 10 + round { disk.fill(leaving: bytes) }
            }
            return count
          }
        }
        return await group.reduce(0, +)
      }
      disk.fill(leaving: bytes)
      if round.isMultiple(of: 2) { await replica.stopAbruptly() } else { await replica.shutdown() }
      let again = try await Self.start(disk)
      #expect(again.current().revision >= acknowledged)
      disk.empty()
      try await Self.writeWhenTaken("after", again)
      acknowledged += 1
      await again.shutdown()
    }
  }

  /// Its peers have given up the log that it lacks.
  @Test func aReplicaThatLagsGetsTheStateOnSmallDisks() async throws {
    let disks = try (0..<3).map { _ in try SmallDisk(megabytes: 64) }
    let cluster = try TestCluster { configuration in
      configuration.dataDirectory = disks[Int(configuration.id) - 1].path + "/data"
    }
    _ = try await cluster.startAll()
    try await Self.writeWhenTaken("before", try await cluster.leader())
    await cluster.kill(3)
    for _ in 0..<1_000 { try await Self.writeWhenTaken("changed", try await cluster.leader()) }
    try await cluster.start(3)
    let statuses = try await cluster.converged()
    #expect(Set(statuses.map(\.stateHash)).count == 1)
    await cluster.shutdown()
  }

  /// Beside one state another must fit, where it comes from and where it goes.
  @Test func theStateFindsSpaceWhereObjectsTakeAllThatTheyMay() async throws {
    let disks = try (0..<3).map { _ in try SmallDisk(megabytes: 64) }
    let cluster = try TestCluster { configuration in
      configuration.dataDirectory = disks[Int(configuration.id) - 1].path + "/data"
    }
    _ = try await cluster.startAll()
    var (count, isRefused) = (0, false)
    while !isRefused, count < 1_000 {
      let leader = try await cluster.leader()
      do throws(StoreError) {
        _ = try await leader.commit(Self.write("kept/\(count)"))
        count += 1
      } catch {
        if case .noSpace = error { isRefused = true }
      }
    }
    #expect(isRefused)
    try await cluster.converged()
    await cluster.kill(3)
    // Its own state stays until it has another one.
    try FileManager.default.removeItem(atPath: disks[2].path + "/data/log")
    try await cluster.start(3)
    let statuses = try await cluster.converged()
    #expect(Set(statuses.map(\.stateHash)).count == 1)
    #expect(statuses.allSatisfy { $0.keyCount >= count })
    await cluster.shutdown()
  }
}
