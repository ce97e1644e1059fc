import Foundation
import Keyspace
import TestSupport
import Testing

@testable import EventStore

/// Forgetting history of which each block has some that must stay.
@Suite struct ProjectionRetentionTests {
  private struct Model {
    var random: SplitMix64
    var state = KeyspaceState()
    var entries: [AppliedEntry] = []
    var states: [Revision: [Entry]] = [:]

    mutating func step() {
      var mutations: [Mutation] = []
      // Some keys are written all the time, others once.
      for _ in 0..<(random.next() % 8 == 0 ? 3 : 1) {
        let key = Key(
          random.next() % 3 == 0
            ? "pods/a/\(random.next() % 2_000)" : "leases/b/\(random.next() % 20)")
        if mutations.contains(where: { $0.key == key }) { continue }
        let value = [UInt8](repeating: UInt8(truncatingIfNeeded: random.next()), count: 400)
        mutations.append(
          random.next() % 6 == 0
            ? .delete(key: key) : .put(key: key, value: value, revisionOffset: nil))
      }
      let transaction = Transaction(
        mutations: mutations, provenance: Provenance(user: "u", verb: "update"),
        timeMilliseconds: UInt64(entries.count))
      entries.append(
        AppliedEntry(index: UInt64(entries.count + 1), term: 1, transaction, to: &state))
      if state.revision % 500 == 0 {
        states[state.revision] = state.snapshot.entries(prefix: Key(""))
      }
    }
  }

  @Test(arguments: 1...3 as ClosedRange<UInt64>)
  func whatIsNeededStaysAndTheRestGoes(seed: UInt64) throws {
    try withProjectionFolder { folder in
      var model = Model(random: SplitMix64(seed: seed))
      let (projection, _) = try openProjection(folder)
      func count(_ what: String) throws -> Int64 {
        try projection.connection.integer("SELECT \(what) FROM blocks") ?? 0
      }
      for round in 1...8 as ClosedRange<UInt64> {
        let written = model.entries.count
        for _ in 0..<1_500 { model.step() }
        try projection.write(batch: Array(model.entries[written...]))
        let floor = (model.state.revision * round / 8) / 500 * 500
        while try !projection.prune(olderThan: nil, maximumBytes: nil, upTo: floor).isComplete {}
        #expect(projection.meta.compactedRevision == floor)
        let reader = try HistoryReader(path: projection.path)
        for (revision, state) in model.states where revision >= floor {
          #expect(try reader.state(at: revision, prefix: Key("")) == state)
        }
        let events = model.entries.flatMap(\.events)
        let later = events.filter { $0.revision > floor }
        #expect(try reader.events(HistoryFilter(), limit: 0).map(\.value) == later.map(\.value))
        let kept = (floor == 0 ? 0 : model.states[floor]?.count ?? 0) + later.count
        #expect(try reader.statistics().events == kept)
        // No more than half of a block that holds nothing new is wasted.
        let straddling = 200
        #expect(Int(try count("sum(count)")) <= 2 * kept + straddling)
        #expect(try projection.loadCurrent().restored().stateHash == model.state.stateHash)
      }
      // All of it: what is left is the present.
      let newest = model.state.revision
      while try !projection.prune(olderThan: nil, maximumBytes: nil, upTo: newest).isComplete {}
      #expect(Int(try count("sum(count)")) <= 2 * model.state.count)
      #expect(try projection.loadCurrent().restored().stateHash == model.state.stateHash)
      #expect(
        try openProjection(folder).projection.loadCurrent().entries.count == model.state.count)
    }
  }

  @Test func aDamagedBlockHoldsUpNothing() throws {
    try withProjectionFolder { folder in
      var model = Model(random: SplitMix64(seed: 9))
      for _ in 0..<1_500 { model.step() }
      let (projection, _) = try openProjection(folder)
      try projection.write(batch: model.entries)
      try projection.connection.execute(
        "UPDATE history SET bytes = zeroblob(900) WHERE first = (SELECT min(first) FROM history)")
      let reader = try HistoryReader(path: projection.path)
      let failure = #expect(throws: ProjectionError.self) {
        try reader.events(HistoryFilter(), limit: 0)
      }
      #expect(failure?.description.contains("checksum") == true)
      let floor = model.state.revision - 100
      while try !projection.prune(olderThan: nil, maximumBytes: nil, upTo: floor).isComplete {}
      #expect(projection.meta.compactedRevision == floor)
      try reader.refresh()
      let later = model.entries.flatMap(\.events).filter { $0.revision > floor }
      #expect(
        try reader.events(HistoryFilter(), limit: 0).map(\.revision) == later.map(\.revision))
    }
  }
}
