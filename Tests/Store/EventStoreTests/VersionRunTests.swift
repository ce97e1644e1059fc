import Foundation
import Keyspace
import TestSupport
import Testing

@testable import EventStore

@Suite struct VersionRunTests {
  private struct Version: Equatable {
    var key: Key
    var id: Int64
    var kind: Event.Kind
  }

  private static func read(_ chunk: inout VersionChunk) throws -> [Version] {
    var found: [Version] = []
    while try chunk.next() {
      found.append(Version(key: chunk.key, id: chunk.id, kind: chunk.kind))
    }
    return found
  }

  @Test func whatIsAddedIsRead() throws {
    let versions = [
      ("", 1), ("a", 1), ("a", 2), ("a/b", 1), ("a/b", 1 << 47), ("a/c", 3), ("a/c\0", 3), ("b", 9),
    ].enumerated().map { index, version in
      Version(
        key: Key(version.0), id: ProjectionSchema.id(UInt64(version.1), position: index),
        kind: index % 3 == 0 ? .delete : .put)
    }
    var builder = VersionChunkBuilder()
    for version in versions { builder.add(version.key, id: version.id, kind: version.kind) }
    #expect(builder.firstKey == versions[0].key && builder.firstID == versions[0].id)
    var chunk = VersionChunk()
    chunk.read(builder.bytes)
    #expect(try Self.read(&chunk) == versions)
    // The next row does not lean on this one.
    builder.removeAll()
    for version in versions.suffix(3) {
      builder.add(version.key, id: version.id, kind: version.kind)
    }
    for var chunk in [chunk, VersionChunk()] {
      chunk.read(builder.bytes)
      #expect(try Self.read(&chunk) == versions.suffix(3))
    }
    for count in 1..<builder.bytes.count {
      var chunk = VersionChunk()
      chunk.read(Array(builder.bytes[..<count]))
      let found = try? Self.read(&chunk)
      #expect(found.map { $0 == Array(versions.suffix(3).prefix($0.count)) } ?? true)
    }
  }

  @Test func runsOfOneLengthAreMerged() {
    func merged(_ counts: [Int64]) -> [Int64]? {
      HistoryTables.runsToMerge(counts.enumerated().map { (Int64($0 + 1), $1) })?.runs
    }
    #expect(merged([]) == nil)
    #expect(merged(Array(repeating: 1, count: 7)) == nil)
    #expect(merged(Array(repeating: 1, count: 8)) == Array(1...8))
    // Only the longest take the others with them.
    #expect(merged([100_000] + Array(repeating: 20, count: 8)) == Array(2...9))
    #expect(merged([20] + Array(repeating: 100_000, count: 8) + [3]) == Array(1...10))
    #expect(merged([600, 5_000, 40_000, 300_000, 2_000_000, 1, 2, 3, 4]) == nil)
  }

  /// Whatever is merged with what, each key's versions are found, and those that nobody needs go.
  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func versionsAreFound(seed: UInt64) throws {
    try withProjectionFolder { folder in
      let (projection, _) = try openProjection(folder)
      let tables = projection.tables
      var random = SplitMix64(seed: seed)
      var versions: [Version] = []
      var compacted: Revision = 0
      var revision: Revision = 0
      for batch in 0..<90 {
        for _ in 0..<(batch % 8 == 0 ? 1_000 : Int(random.next() % 30) + 1) {
          revision += 1
          let event = HistoryEvent(
            revision: revision, position: 0, kind: random.next() % 4 == 0 ? .delete : .put,
            key: Key("pods/n\(random.next() % 300)"), value: [], createRevision: 1,
            previousRevision: 0, provenance: Provenance(user: "u", verb: "v"), timeMilliseconds: 0,
            requestID: 0, isCommitted: true)
          try tables.add(event)
          versions.append(
            Version(key: event.key, id: ProjectionSchema.id(revision), kind: event.kind))
        }
        if batch % 10 == 9 { compacted = revision * 3 / 4 }
        try projection.connection.transaction { () throws(ProjectionError) in
          try tables.store(compacted: compacted)
        }
      }
      #expect(try tables.runs().count < 25)
      let count = try tables.runs().reduce(0) { $0 + $1.count }
      #expect(count < versions.count)
      for bound in [compacted + 1, compacted + 700, revision - 3, revision + 1] {
        let before = versions.filter { $0.id < ProjectionSchema.id(bound) }
        let newest = Dictionary(grouping: before) { $0.key }.compactMapValues(\.last)
        for number in 0..<301 {
          let key = Key("pods/n\(number)")
          let found = try tables.newest(of: key, before: ProjectionSchema.id(bound))
          let expected = newest[key]
          // Of a deletion that was forgotten, nothing may be left.
          if found == nil, expected?.kind == .delete { continue }
          #expect(found?.id == expected?.id && found?.kind == expected?.kind)
        }
        let source = HistorySource(
          connection: projection.connection, tables: [tables], meta: projection.meta,
          newestRevision: revision)
        let ranges: [(String, Key?)] = [("", nil), ("pods/n2", Key("pods/n200")), ("q", nil)]
        for (start, end) in ranges {
          var found: [Key] = []
          try source.forEachPresent(
            before: ProjectionSchema.id(bound), from: Key(start), to: end
          ) { key, id in
            #expect(newest[key]?.id == id)
            found.append(key)
            return true
          }
          let expected = newest.values.filter { $0.kind == .put }.map(\.key).sorted()
            .filter { key in key >= Key(start) && end.map { key < $0 } ?? true }
          #expect(found == expected)
        }
      }
    }
  }
}
