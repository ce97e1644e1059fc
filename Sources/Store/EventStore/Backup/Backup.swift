import ChildProcesses
import Foundation
import Keyspace

/// Makes backups of a replica's folder, checks them, and gives back the database that they hold.
public enum Backup {
  /// Of a backup that was made.
  public struct Made: Sendable {
    public var header: BackupHeader
    public var file: String
    /// For people: what could not be read.
    public var notes: [String]
  }

  /// The backup that an incremental one continues.
  public struct Base: Sendable, Hashable {
    /// Names it in errors.
    public var name: String
    public var id: UInt64
    public var clusterID: UInt64
    public var revision: Revision

    public init(name: String, id: UInt64, clusterID: UInt64, revision: Revision) {
      self.name = name
      self.id = id
      self.clusterID = clusterID
      self.revision = revision
    }

    public init(file: String) throws(BackupError) {
      let header = try BackupHeader.read(file)
      self.init(name: file, id: header.id, clusterID: header.clusterID, revision: header.revision)
    }
  }

  /// The end of a backup's file name.
  public static let suffix = ".backup"

  /// Writes a backup of a replica's folder, whose server may run: everything as of one revision.
  ///
  /// - Parameters:
  ///   - target: the file, or a folder in which it gets a name that tells its revision.
  ///   - base: an earlier backup; only what happened since is written.
  ///   - attach: Returns bytes to store beside the database, given the copied state.
  public static func make(
    of folder: String, to target: String, since base: String?,
    attach: (HistoryReader) throws -> [UInt8] = { _ in [] }
  ) throws(BackupError) -> Made {
    try make(of: folder, to: target, base: try base.map(Base.init(file:)), attach: attach)
  }

  /// Like `make(of:to:since:attach:)`, for a base that need not be a local file.
  ///
  /// - Parameter scratch: The directory for the copy of the database; `nil` means `TMPDIR`.
  public static func make(
    of folder: String, to target: String, base earlier: Base?, scratch: String? = nil,
    attach: (HistoryReader) throws -> [UInt8]
  ) throws(BackupError) -> Made {
    let isFolder = try isDirectory(target: target)
    let temporary: TemporaryFolder
    do { temporary = try TemporaryFolder(in: scratch) } catch { throw BackupError("\(error)") }
    let database = "\(temporary.path)/\(Projection.fileName)"
    do throws(ProjectionError) {
      let notes = try StoreCopy.make(of: folder, to: database)
      let meta = try ProjectionMeta.read(SQLiteConnection(path: database, mode: .readWrite))
      if let earlier { try check(meta, goesOnFrom: earlier, earlier.name) }
      let attachment: [UInt8]
      do { attachment = try attach(try HistoryReader(path: database)) } catch {
        throw ProjectionError.failed("\(error)")
      }
      try shrink(database, to: earlier?.revision)
      var header = BackupHeader(
        id: .random(in: 1 ... .max), clusterID: meta.clusterID, baseID: earlier?.id ?? 0,
        since: earlier?.revision ?? 0, revision: meta.revision, stateHash: meta.stateHash,
        timeMilliseconds: wallClockMilliseconds(), byteCount: try size(of: database))
      header.attachmentBytes = UInt64(attachment.count)
      var file = target
      if isFolder {
        file = try name(in: target, header)
      }
      do { try BackupFile.write(database, header: header, attachment: attachment, to: file) } catch {
        throw ProjectionError.failed(error.description)
      }
      return Made(header: header, file: file, notes: notes)
    } catch {
      throw BackupError("\(error)")
    }
  }

  /// Returns whether `target` names a directory for the backup rather than its file.
  ///
  /// - Throws: If it is an existing file.
  static func isDirectory(target: String) throws(BackupError) -> Bool {
    var isFolder: ObjCBool = false
    let exists = FileManager.default.fileExists(atPath: target, isDirectory: &isFolder)
    if exists, !isFolder.boolValue {
      throw BackupError("\(target) already exists; name a new file or a directory")
    }
    return isFolder.boolValue || target.hasSuffix("/")
  }

  static func name(
    in folder: String, _ header: BackupHeader
  ) throws(ProjectionError) -> String {
    do {
      try FileManager.default.createDirectory(
        atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    } catch { throw .failed("create \(folder): \(error.localizedDescription)") }
    let kind = header.isIncremental ? "\(header.since)-\(header.revision)" : "\(header.revision)"
    var file = (folder as NSString).appendingPathComponent("revision-\(kind)\(suffix)")
    var number = 2
    while FileManager.default.fileExists(atPath: file) {
      file = (folder as NSString).appendingPathComponent("revision-\(kind)-\(number)\(suffix)")
      number += 1
    }
    return file
  }

  private static func check(
    _ meta: ProjectionMeta, goesOnFrom earlier: Base, _ file: String
  ) throws(ProjectionError) {
    guard meta.clusterID == earlier.clusterID else {
      throw .failed("\(file) is a backup of another cluster; create a full backup")
    }
    guard meta.revision >= earlier.revision else {
      throw .failed(
        "\(file) has revision \(earlier.revision), but this server only \(meta.revision): back "
          + "up an up-to-date server")
    }
    guard meta.compactedRevision <= earlier.revision else {
      throw .failed(
        "\(file) has revision \(earlier.revision), but the history before "
          + "\(meta.compactedRevision) is no longer retained; create a full backup")
    }
  }

  /// Leaves only what happened after `revision`.
  static func shrink(
    _ database: String, to revision: Revision?
  ) throws(ProjectionError) {
    let connection = try SQLiteConnection(path: database, mode: .readWrite)
    if let revision {
      try connection.transaction { () throws(ProjectionError) in
        try HistoryTables(connection).remove(before: ProjectionSchema.id(revision + 1))
      }
    }
    try connection.execute("PRAGMA journal_mode = DELETE; VACUUM;")
  }

  static func size(of file: String) throws(ProjectionError) -> UInt64 {
    let attributes = try? FileManager.default.attributesOfItem(atPath: file)
    guard let size = attributes?[.size] as? NSNumber else { throw .failed("\(file) no longer exists") }
    return size.uint64Value
  }

  /// Checks every byte, and that all of it together is the state that it says it is; with an
  /// incremental one, also those that it goes on from, which must be in the same folder.
  ///
  /// - Returns: their headers, the full one first.
  public static func verify(
    _ file: String, onAttachment: ([UInt8]) -> Void = { _ in }
  ) throws(BackupError) -> [BackupHeader] {
    let temporary: TemporaryFolder
    do { temporary = try TemporaryFolder() } catch { throw BackupError("\(error)") }
    return try extract(
      file, to: "\(temporary.path)/\(Projection.fileName)", onAttachment: onAttachment)
  }

  /// Puts together the database of a backup.
  @discardableResult
  static func extract(
    _ file: String, to database: String, onAttachment: ([UInt8]) -> Void = { _ in }
  ) throws(BackupError) -> [BackupHeader] {
    let chain = try chain(of: file)
    var headers: [BackupHeader] = []
    for (position, link) in chain.enumerated() {
      let part = position == 0 ? database : database + ".part"
      headers.append(try BackupFile.read(link, to: part, onAttachment: onAttachment))
      do throws(ProjectionError) {
        try EarlierProjection.upgrade(try SQLiteConnection(path: part, mode: .readWrite))
        if position > 0 { try add(part, to: database) }
        let connection = try SQLiteConnection(path: database, mode: .readWrite)
        let state = try Projection.loadCurrent(connection).restored()
        guard state.stateHash == headers[position].stateHash else {
          throw .damaged("its state hash does not match its header")
        }
      } catch {
        throw BackupError("\(link) cannot be used: \(error)")
      }
      if position > 0 { unlink(part) }
    }
    return headers
  }

  /// The backups that `file` goes on from, the full one first, and itself.
  private static func chain(of file: String) throws(BackupError) -> [String] {
    var chain = [file]
    var header = try BackupHeader.read(file)
    guard header.isIncremental else { return chain }
    let folder = file.parentDirectory
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    var known: [UInt64: String] = [:]
    for name in names.sorted() {
      let path = (folder as NSString).appendingPathComponent(name)
      if let found = try? BackupHeader.read(path) { known[found.id] = path }
    }
    while header.isIncremental {
      guard let base = known[header.baseID], !chain.contains(base) else {
        throw BackupError(
          "\(chain[0]) is based on the backup of revision \(header.since), which is not in its "
            + "directory: put it there")
      }
      header = try BackupHeader.read(base)
      chain.insert(base, at: 0)
    }
    return chain
  }

  /// Adds what an incremental backup has.
  private static func add(_ part: String, to database: String) throws(ProjectionError) {
    let connection = try SQLiteConnection(path: database, mode: .readWrite)
    let attach = try connection.prepare("ATTACH ? AS part")
    attach.bind(1, part)
    try attach.run()
    try connection.transaction { () throws(ProjectionError) in
      try HistoryTables(connection).add(HistoryTables(connection, schema: "part"))
      if try connection.integer("PRAGMA part.user_version") == ProjectionSchema.featuresVersion {
        try ProjectionSchema.requireFeatureSupport(connection)
      }
      try connection.execute(
        """
        DELETE FROM main.requests;
        INSERT INTO main.requests SELECT * FROM part.requests;
        UPDATE main.meta SET (applied_index, applied_term, revision, state_hash) =
          (SELECT applied_index, applied_term, revision, state_hash FROM part.meta);
        """)
    }
  }
}
