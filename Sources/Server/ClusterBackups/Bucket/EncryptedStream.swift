import ChildProcesses
import EventStore
import Foundation
import S3Client

/// Writes and reads the content of a stream's objects.
public struct EncryptedStream: Sendable {
  /// An object that fails authentication.
  struct Corruption: Error, CustomStringConvertible {
    var description: String
  }

  private static let chunksPerRequest: Int = 8

  public let objects: BackupStream
  private let cipher: StreamCipher

  public init(bucket: S3Bucket, cipher: StreamCipher) {
    objects = BackupStream(bucket: bucket, id: cipher.stream)
    self.cipher = cipher
  }

  public func write(_ batch: EventBatch, as object: StreamObject) async throws {
    try await objects.bucket.put(
      objects.key(object.name), try cipher.seal(batch.encoded(), name: object.name))
  }

  /// Uploads a backup file in bounded memory.
  public func write(file: FileHandle, as object: StreamObject) async throws {
    // Best effort: the permission to list uploads is optional.
    _ = try? await objects.bucket.abortUploads(in: objects.key(StreamObject.fullDirectory))
    let size = Int(try file.seekToEnd())
    try file.seek(toOffset: 0)
    let count = (size + StreamCipher.chunkBytes - 1) / StreamCipher.chunkBytes
    let (header, key) = cipher.begin(object.name)
    var indices = (0..<count).makeIterator()
    try await objects.bucket.upload(objects.key(object.name), size: size) {
      guard let index = indices.next() else { return nil }
      return try await OwnThread.value { () throws -> [UInt8] in
        let chunk = try file.read(upToCount: StreamCipher.chunkBytes) ?? Data()
        let sealed = try key.seal(chunk, index: index, isLast: index == count - 1)
        return index == 0 ? header + sealed : sealed
      }
    }
  }

  /// Returns whether a listed object has an intact header and this stream's passphrase.
  public func canOpen(_ object: StreamObject) async throws -> Bool {
    guard object.size > StreamCipher.headerBytes else { return false }
    let header = try await objects.bucket.get(
      objects.key(object.name), range: 0..<StreamCipher.headerBytes)
    return (try? cipher.key(object.name, start: header)) != nil
  }

  func readBatch(_ object: StreamObject) async throws -> EventBatch {
    var content: [UInt8] = []
    try await read(object) { content += $0 }
    return try EventBatch(encoded: content)
  }

  /// Downloads a listed object in bounded memory, and passes each authenticated chunk to `body`.
  ///
  /// - Throws: `Corruption`, or another error if the object may be intact.
  func read(_ object: StreamObject, _ body: (Data) throws -> Void) async throws {
    let path = objects.key(object.name)
    let url = "\(objects.bucket.url)/\(path)"
    let sealedBytes = StreamCipher.chunkBytes + StreamCipher.tagBytes
    var key: StreamCipher.ObjectKey?
    var (offset, index) = (0, 0)
    do {
      guard object.size > StreamCipher.headerBytes else { throw StreamCipher.Failure.corrupt }
      while offset < object.size {
        let skipped = key == nil ? StreamCipher.headerBytes : 0
        let end = min(object.size, offset + skipped + Self.chunksPerRequest * sealedBytes)
        let bytes = try await objects.bucket.get(path, range: offset..<end)
        guard bytes.count == end - offset else { throw StreamCipher.Failure.corrupt }
        let current = try key ?? cipher.key(object.name, start: bytes)
        for start in stride(from: skipped, to: bytes.count, by: sealedBytes) {
          let chunk = bytes[start...].prefix(sealedBytes)
          let isLast = offset + chunk.endIndex == object.size
          try body(try current.open(chunk, index: index, isLast: isLast))
          index += 1
        }
        (key, offset) = (current, end)
      }
    } catch StreamCipher.Failure.corrupt {
      throw Corruption(description: "\(url) is corrupt or was modified")
    } catch StreamCipher.Failure.wrongPassphrase {
      throw BackupError(
        "wrong passphrase for \(url); pass the --passphrase-file that the servers had at "
          + object.time)
    } catch StreamCipher.Failure.unknownVersion {
      throw BackupError("\(url) has an unknown format; use the build that wrote it")
    }
  }
}
