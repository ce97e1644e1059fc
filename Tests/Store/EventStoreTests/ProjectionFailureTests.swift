import Foundation
import Keyspace
import Testing

@testable import EventStore

/// The projection on a disk of which one call fails: each in turn, as SQLite's own tests of I/O errors
/// have it.
@Suite struct ProjectionFailureTests {
  /// As a replica uses it: two starts, writes that are synced and worked into the database, and history
  /// that goes.
  ///
  /// - Parameter written: the last entry of a write that succeeded.
  private static func work(
    _ folder: String, _ model: ProjectionModel, written: inout UInt64
  ) throws(ProjectionError) {
    for part in [model.batches[..<40], model.batches[40...]] {
      let projection = try Projection.open(
        path: "\(folder)/projection.sqlite", clusterID: 7, replicaID: 1,
        writeAheadLogBytes: 100_000
      ).projection
      _ = try projection.loadCurrent().restored()
      projection.syncEntries = 16
      var next = part.startIndex
      while next < part.endIndex {
        let end = min(next + 8, part.endIndex)
        do {
          try projection.write(batch: Array(part[next..<end]))
        } catch .noSpace {
          // Nothing was written, and it can be tried again.
          try projection.write(batch: Array(part[next..<end]))
        } catch {
          throw error
        }
        written = part[end - 1].index
        next = end
      }
      _ = try projection.prune(
        olderThan: nil, maximumBytes: nil, upTo: projection.meta.revision / 2)
      try projection.emptyWriteAheadLog()
    }
  }

  /// In memory, where there is such a place: hundreds of folders are synced some times each.
  private static func withFolder(_ body: (String) throws -> Void) throws {
    let memory = "/dev/shm"
    let parent = access(memory, W_OK) == 0 ? memory : NSTemporaryDirectory()
    let path = "\(parent)/taffrail-projection-\(UUID().uuidString)"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: path) }
    try body(path)
  }

  /// A disk that is full fails writes only.
  static let cases: [(code: Int32, operations: Set<SQLiteCalls.Operation>)] = [
    (EIO, [.open, .read, .write, .truncate, .sync]), (ENOSPC, [.write]),
  ]

  @Test(arguments: cases)
  func eachCallFails(code: Int32, operations: Set<SQLiteCalls.Operation>) throws {
    let model = ProjectionModel(seed: 6, transactions: 80)
    let hashes = Dictionary(
      uniqueKeysWithValues: model.batches.map { ($0.index, $0.stateHash) })
    var count = 1
    var number = 0
    var failures: Set<SQLiteCalls.Operation> = []
    while number <= count {
      let calls = FailingCalls(number: number, code: code)
      try Self.withFolder { folder in
        var written: UInt64 = 0
        var failure: ProjectionError?
        SQLiteCalls.watch(folder) { operation, path in
          operations.contains(operation)
            ? calls.next("\(operation) \(path.dropFirst(folder.count + 1))") : nil
        }
        do throws(ProjectionError) {
          try Self.work(folder, model, written: &written)
        } catch { failure = error }
        SQLiteCalls.unwatch(folder)
        if number == 0 {
          #expect(failure == nil)
          count = calls.made
          return
        }
        let what = "call \(number), \(calls.failed ?? "none"): \(failure?.description ?? "")"
        if let name = calls.failed?.prefix(while: { $0 != " " }),
          let operation = SQLiteCalls.Operation(rawValue: String(name))
        {
          failures.insert(operation)
        }
        if calls.failed?.hasPrefix("sync") == true {
          #expect(failure != nil, "a failed sync must not pass: \(what)")
        }
        // The next start has what was written, and a whole state.
        let projection = try openProjection(folder).projection
        let state = try projection.loadCurrent().restored()
        let applied = projection.meta.appliedIndex
        #expect(applied >= written, "\(what)")
        #expect(state.stateHash == hashes[applied] ?? KeyspaceState().stateHash, "\(what)")
        // And it goes on from there.
        try projection.write(batch: model.batches)
        #expect(
          try projection.loadCurrent().restored().stateHash == model.state.stateHash, "\(what)")
      }
      number += 1
    }
    #expect(count > 20)
    #expect(failures == operations)
  }
}
