import Foundation
import Keyspace
import NIOConcurrencyHelpers
import TestSupport
import Testing

@testable import EventStore

/// A real replica on a disk of which one call fails: each in turn.
@Suite(.serialized) struct FailingDiskTests {
  private static let writes = 14
  /// They don't compress, so that the log comes to a second segment.
  private static let values = (0..<writes).map { noise(90_000, seed: UInt64($0)) }

  /// Starts, writes, reads, stops; returns the keys whose write was acknowledged.
  private static func work(
    _ folder: String, _ calls: FailingCalls, failsLog: Bool
  ) async throws -> (acknowledged: [Int], stopped: String?) {
    let stopped = NIOLockedValueBox<String?>(nil)
    var configuration = ReplicaConfiguration(
      clusterID: 7, id: 1, dataDirectory: folder,
      retention: .init(milliseconds: 0, bytes: 0), logTailBytes: 1 << 20, deadlineTicks: 3_000,
      onFatal: { reason in stopped.withLockedValue { $0 = reason } })
    if failsLog {
      configuration.failingLogCalls = { operation, file in calls.next("\(operation) \(file)") }
    }
    let replica: Replica
    do {
      replica = try await Replica.start(configuration: configuration, logger: quietLogger())
    } catch {
      #expect(calls.failed != nil, "it starts where nothing fails: \(error)")
      return ([], error.description)
    }
    var acknowledged: [Int] = []
    for number in 0..<writes {
      let write = Transaction(
        mutations: [.put(key: Key("k/\(number)"), value: values[number], revisionOffset: nil)],
        provenance: Provenance(user: "tester", verb: "update"), timeMilliseconds: 1)
      do throws(StoreError) {
        _ = try await replica.commit(write)
        acknowledged.append(number)
      } catch {
        if case .invalid = error { Issue.record("\(error)") }
      }
    }
    // What was acknowledged can be read, also where nothing more can be written.
    for number in acknowledged { #expect(replica.current().get(Key("k/\(number)")) != nil) }
    await replica.shutdown()
    return (acknowledged, stopped.withLockedValue { $0 })
  }

  private static func expectKept(_ acknowledged: [Int], _ folder: String, _ what: String)
    async throws
  {
    let replica = try await Replica.start(
      configuration: ReplicaConfiguration(
        clusterID: 7, id: 1, dataDirectory: folder, retention: .init(milliseconds: 0, bytes: 0)),
      logger: quietLogger())
    for number in acknowledged {
      #expect(replica.current().get(Key("k/\(number)")) != nil, "write \(number); \(what)")
    }
    _ = try await replica.commit(put("after", "x"))
    await replica.shutdown()
  }

  @Test(arguments: [EIO, ENOSPC])
  func eachCallOfTheLogFails(code: Int32) async throws {
    let directory = try TemporaryDirectory()
    let none = FailingCalls(number: 0, code: code)
    let whole = try await Self.work(directory.path + "/0", none, failsLog: true)
    #expect(whole.acknowledged.count == Self.writes)
    #expect(none.made > 40)
    var stops = 0
    for number in 1...none.made {
      let folder = "\(directory.path)/\(number)"
      let calls = FailingCalls(number: number, code: code)
      let result = try await Self.work(folder, calls, failsLog: true)
      guard let failed = calls.failed else { continue }
      if failed.hasPrefix("sync") {
        // Never retried, whatever the reason: what the disk holds is not known.
        #expect(result.stopped != nil, "call \(number), \(failed)")
      }
      if result.stopped != nil { stops += 1 }
      try await Self.expectKept(result.acknowledged, folder, "call \(number), \(failed)")
      try FileManager.default.removeItem(atPath: folder)
    }
    #expect(stops > Self.writes, "each sync of a write stops it")
  }

  /// The core may just wait for the log, and the log for space.
  @Test
  func aReplicaStopsThoughAllWaitsForSpace() async throws {
    let directory = try TemporaryDirectory()
    let isFull = NIOLockedValueBox(false)
    var configuration = ReplicaConfiguration(
      clusterID: 7, id: 1, dataDirectory: directory.path + "/data")
    configuration.failingLogCalls = { operation, _ in
      operation == "write" && isFull.withLockedValue { $0 } ? ENOSPC : nil
    }
    let replica = try await Replica.start(configuration: configuration, logger: quietLogger())
    isFull.withLockedValue { $0 = true }
    let write = Task { try await replica.commit(put("a", "1")) }
    _ = try await poll("the disk to count as full") {
      await replica.status()?.diskIsFull == true ? true : nil
    }
    let writer = replica.writer
    replica.mailbox.post(.run { _ in _ = writer.flush() })
    await replica.shutdown()
    await #expect(throws: StoreError.self) { try await write.value }
  }

  @Test(arguments: [EIO, ENOSPC])
  func eachCallOfTheProjectionFails(code: Int32) async throws {
    let directory = try TemporaryDirectory()
    let none = FailingCalls(number: 0, code: code)
    SQLiteCalls.watch(directory.path + "/0/") { none.next("\($0) \($1)") }
    let whole = try await Self.work(directory.path + "/0", none, failsLog: false)
    SQLiteCalls.unwatch(directory.path + "/0/")
    #expect(whole.acknowledged.count == Self.writes)
    #expect(none.made > 100)
    // Some of them: `ProjectionFailureTests` has each fail.
    for number in stride(from: 1, through: none.made, by: max(1, none.made / 14)) {
      let folder = "\(directory.path)/\(number)"
      let calls = FailingCalls(number: number, code: code)
      SQLiteCalls.watch(folder + "/") { calls.next("\($0) \($1)") }
      let result = try await Self.work(folder, calls, failsLog: false)
      SQLiteCalls.unwatch(folder + "/")
      guard let failed = calls.failed else { continue }
      try await Self.expectKept(result.acknowledged, folder, "call \(number), \(failed)")
      try FileManager.default.removeItem(atPath: folder)
    }
  }
}
