import Keyspace

/// Consecutive committed transactions in the form that continues a backup.
///
/// Encoded as the byte 1 and LZ4 blocks, each with its original length, CRC-32C and bytes. Their
/// content is the attachment, then for each transaction its revision, time and number of
/// mutations, and for each mutation its kind (0 put, 1 delete), key and value. Numbers are varints,
/// and byte strings follow their length. Provenance is left out, because a restore discards it.
public struct EventBatch: Sendable, Hashable {
  /// The changes of one revision.
  public struct Commit: Sendable, Hashable {
    public var revision: Revision
    public var timeMilliseconds: UInt64
    public var mutations: [Mutation]
  }

  private static let version: UInt8 = 1

  /// In ascending order of revision.
  public private(set) var commits: [Commit] = []
  /// Bytes stored beside the transactions.
  public var attachment: [UInt8] = []

  /// - Parameter events: All events of each of their revisions, in order.
  public init(_ events: [Event]) {
    for event in events {
      if commits.last?.revision != event.revision {
        commits.append(
          Commit(revision: event.revision, timeMilliseconds: event.timeMilliseconds, mutations: []))
      }
      commits[commits.count - 1].mutations.append(
        event.kind == .put
          ? .put(key: event.key, value: event.value, revisionOffset: nil) : .delete(key: event.key))
    }
  }

  public init(encoded: [UInt8]) throws(BackupError) {
    do throws(CodecError) {
      let content = try Self.decompress(encoded)
      var reader = ByteReader(content)
      attachment = try reader.block(limit: content.count)
      while reader.offset < content.count {
        var commit = Commit(
          revision: try reader.varint(), timeMilliseconds: try reader.varint(), mutations: [])
        for _ in 0..<(try reader.count(limit: content.count, of: "mutations")) {
          let isPut = try reader.byte() == Event.Kind.put.rawValue
          let key = Key(bytes: try reader.block(limit: content.count))
          let value = try reader.block(limit: content.count)
          commit.mutations.append(
            isPut ? .put(key: key, value: value, revisionOffset: nil) : .delete(key: key))
        }
        commits.append(commit)
      }
    } catch { throw BackupError("cannot read a batch of events: \(error)") }
  }

  public func encoded() -> [UInt8] {
    var content = ByteWriter(reserving: 4_096)
    content.block(attachment)
    for commit in commits {
      content.varint(commit.revision)
      content.varint(commit.timeMilliseconds)
      content.varint(UInt64(commit.mutations.count))
      for mutation in commit.mutations {
        var (kind, value) = (Event.Kind.delete, [UInt8]())
        if case .put(_, let written, _) = mutation { (kind, value) = (.put, written) }
        content.byte(kind.rawValue)
        content.block(mutation.key.bytes)
        content.block(value)
      }
    }
    var writer = ByteWriter(reserving: 4_096)
    writer.byte(Self.version)
    for start in stride(from: 0, to: content.bytes.count, by: SnapshotBlock.maximumBytes) {
      let block = SnapshotBlock(Array(content.bytes[start...].prefix(SnapshotBlock.maximumBytes)))
      writer.varint(UInt64(block.originalCount))
      writer.varint(UInt64(block.checksum))
      writer.block(block.compressed)
    }
    return writer.bytes
  }

  private static func decompress(_ encoded: [UInt8]) throws(CodecError) -> [UInt8] {
    var reader = ByteReader(encoded)
    let found = try reader.byte()
    guard found == version else { throw .unknownVersion(found) }
    var content: [UInt8] = []
    while reader.offset < encoded.count {
      let block = SnapshotBlock(
        originalCount: Int(clamping: try reader.varint()),
        checksum: UInt32(truncatingIfNeeded: try reader.varint()),
        compressed: try reader.block(limit: encoded.count))
      guard let bytes = block.decompressed() else {
        throw .malformed(offset: reader.offset, reason: "bad block")
      }
      content += bytes
    }
    return content
  }
}
