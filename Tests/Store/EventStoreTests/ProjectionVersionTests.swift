import Foundation
import Keyspace
import TestSupport
import Testing

@testable import EventStore

/// Databases that were made by earlier versions.
@Suite struct ProjectionVersionTests {
  private static let path = Projection.fileName

  private static func rows(_ path: String, _ table: String, columns count: Int) throws
    -> [[[UInt8]]]
  {
    let connection = try SQLiteConnection(path: path, mode: .readOnly)
    let statement = try connection.prepare("SELECT * FROM \(table) ORDER BY 1, 2")
    var rows: [[[UInt8]]] = []
    while try statement.step() { rows.append((0..<count).map { statement.bytes(Int32($0)) }) }
    return rows
  }

  @Test(arguments: [1, 2, 3], [1, 2, 3])
  func itBecomesOneOfThisVersion(version: Int, seed: UInt64) throws {
    try withProjectionFolder { folder in
      let path = "\(folder)/\(Self.path)"
      var model = ProjectionModel(seed: seed, transactions: 300)
      try { try openProjection(folder).projection.write(batch: model.batches) }()
      let tables = [("history", 2), ("blocks", 7), ("runs", 2), ("versions", 4)]
      let before = try tables.map { try Self.rows(path, $0, columns: $1) }
      try EarlierDatabase.make(version, path)
      let written = model.batches.count
      for _ in 0..<100 { model.step() }
      do {
        let (projection, found) = try openProjection(folder)
        #expect(found == .ready)
        // Exactly what it would have been.
        #expect(try tables.map { try Self.rows(path, $0, columns: $1) } == before)
        try projection.write(batch: Array(model.batches[written...]))
        #expect(try projection.loadCurrent().restored().stateHash == model.state.stateHash)
      }
      // As if it had been of this version all the time.
      let reader = try HistoryReader(path: path)
      for (revision, state) in model.states.enumerated() {
        #expect(try reader.state(at: UInt64(revision), prefix: Key("")) == state)
      }
    }
  }

  @Test(arguments: [1, 2, 3]) func aPeersBecomesOneOfThisVersionToo(version: Int) throws {
    try withProjectionFolder { folder in
      let received = "\(folder)/received"
      let model = ProjectionModel(seed: 4, transactions: 200)
      try { try openProjection(folder).projection.snapshot(to: received) }()
      try { try openProjection(folder).projection.write(batch: model.batches) }()
      try { try openProjection(folder).projection.snapshot(to: received) }()
      try EarlierDatabase.make(version, received)
      let meta = try Projection.install(
        received: received, at: "\(folder)/\(Self.path)", clusterID: 7, replicaID: 1)
      #expect(meta.revision == model.state.revision)
      let (projection, found) = try openProjection(folder)
      #expect(found == .ready)
      #expect(try projection.loadCurrent().restored().stateHash == model.state.stateHash)
    }
  }

  /// The log tools change nothing in a folder.
  @Test(arguments: [1, 2, 3]) func itIsReadAsItIs(version: Int) throws {
    try withProjectionFolder { folder in
      let path = "\(folder)/\(Self.path)"
      let model = ProjectionModel(seed: 5, transactions: 300)
      try { try openProjection(folder).projection.write(batch: model.batches) }()
      try EarlierDatabase.make(version, path)
      let before = try Data(contentsOf: URL(fileURLWithPath: path))
      let readers = [try HistoryReader(path: path), try FolderHistory.open(folder).reader]
      for reader in readers {
        for (revision, state) in model.states.enumerated() {
          #expect(try reader.state(at: UInt64(revision), prefix: Key("")) == state)
        }
        let key = Key("pods/default/n3")
        var found: [Revision] = []
        try reader.forEach(HistoryFilter(key: key)) {
          found.append($0.revision)
          return true
        }
        #expect(found == model.events.filter { $0.key == key }.map(\.revision))
        let middle = try #require(model.events.dropFirst(150).first)
        #expect(
          try reader.revision(atTime: middle.timeMilliseconds)
            == model.events.last { $0.timeMilliseconds <= middle.timeMilliseconds }?.revision)
      }
      #expect(try Data(contentsOf: URL(fileURLWithPath: path)) == before)
    }
  }

  /// A full one, and one that goes on from it.
  @Test(arguments: [1, 2, 3, 4]) func itsBackupsAreRestored(version: Int) throws {
    try withProjectionFolder { folder in
      let path = "\(folder)/\(Self.path)"
      var model = ProjectionModel(seed: 6, transactions: 200)
      try { try openProjection(folder).projection.write(batch: model.batches) }()
      let full = try Self.backUp(path, version, goingOnFrom: nil, of: model.state, in: folder)
      let written = model.batches.count
      for _ in 0..<100 { model.step() }
      try {
        try openProjection(folder).projection.write(batch: Array(model.batches[written...]))
      }()
      let last = try Self.backUp(path, version, goingOnFrom: full, of: model.state, in: folder)
      let restored = "\(folder)/restored"
      #expect(
        try Backup.extract("\(folder)/\(last.revision)", to: restored).map(\.id)
          == [full.id, last.id])
      let reader = try HistoryReader(path: restored)
      for (revision, state) in model.states.enumerated() {
        #expect(try reader.state(at: UInt64(revision), prefix: Key("")) == state)
      }
    }
  }

  @Test func aLaterVersionsBackupIsRefused() throws {
    try withProjectionFolder { folder in
      let path = "\(folder)/\(Self.path)"
      let model = ProjectionModel(seed: 7, transactions: 10)
      try {
        let (projection, _) = try openProjection(folder)
        try projection.write(batch: model.batches)
        try projection.connection.execute("PRAGMA user_version = 99")
      }()
      let made = try Self.backUp(path, 99, goingOnFrom: nil, of: model.state, in: folder)
      let refusal = #expect(throws: BackupError.self) {
        try Backup.verify("\(folder)/\(made.revision)")
      }
      #expect(refusal?.description.contains("version 99") == true)
    }
  }

  /// Writes what the program of `version` would have backed up of the database at `path`, into a
  /// file named after its revision.
  private static func backUp(
    _ path: String, _ version: Int, goingOnFrom base: BackupHeader?, of state: KeyspaceState,
    in folder: String
  ) throws -> BackupHeader {
    let copy = "\(folder)/copy"
    try Projection.snapshot(of: path, to: copy)
    if version >= ProjectionSchema.version {
      if let base { try Backup.shrink(copy, to: base.revision) }
    } else if let base {
      try EarlierDatabase.make(version, copy)
      try SQLiteConnection(path: copy, mode: .readWrite).execute(
        "DELETE FROM history WHERE id < \(ProjectionSchema.id(base.revision + 1))")
    } else {
      try EarlierDatabase.make(version, copy)
    }
    let size = try FileManager.default.attributesOfItem(atPath: copy)[.size] as? Int
    let header = BackupHeader(
      id: state.revision + 1, clusterID: 7, baseID: base?.id ?? 0, since: base?.revision ?? 0,
      revision: state.revision, stateHash: state.stateHash, timeMilliseconds: 0,
      byteCount: UInt64(size ?? 0))
    try BackupFile.write(copy, header: header, to: "\(folder)/\(header.revision)")
    try FileManager.default.removeItem(atPath: copy)
    return header
  }
}
