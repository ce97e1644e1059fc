import EventLog
import Foundation

/// Stores a backup that arrives in chunks.
///
/// The partial file has neither a backup's name nor its header, and is removed unless `finish`
/// succeeds. The attachment, which holds keys, stays in memory until the caller has sealed it.
public final class BackupReceiver {
  private let target: String
  private let isDirectory: Bool
  private let partial: String
  private let file: FileHandle
  private var header: BackupHeader?
  /// The incomplete header, and later the most recent bytes, which may be the attachment.
  private var pending: [UInt8] = []

  /// - Parameter target: A new file, or a directory in which the file is named after its revision.
  public init(target: String) throws(BackupError) {
    let isDirectory = try Backup.isDirectory(target: target)
    if isDirectory {
      try? FileManager.default.createDirectory(
        atPath: target, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    }
    let stem = isDirectory ? (target as NSString).appendingPathComponent("download") : target
    let partial = "\(stem).\(UInt32.random(in: 0 ... .max)).incomplete"
    let descriptor = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw BackupError("\(target) cannot be written: \(errnoText())") }
    self.target = target
    self.isDirectory = isDirectory
    self.partial = partial
    file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
  }

  deinit { unlink(partial) }

  public func append(_ chunk: [UInt8]) throws(BackupError) {
    pending += chunk
    if header == nil {
      guard pending.count >= BackupHeader.size else { return }
      let received = try BackupHeader(Array(pending[..<BackupHeader.size]), file: "the download")
      guard received.attachmentBytes <= BackupFile.maximumAttachmentBytes else {
        throw Self.corrupt
      }
      header = received
      pending.removeFirst(BackupHeader.size)
      try writing { try file.write(contentsOf: Data(count: BackupHeader.size)) }
    }
    let count = pending.count - trailerBytes
    guard count > 0 else { return }
    try writing { try file.write(contentsOf: pending[..<count]) }
    pending.removeFirst(count)
  }

  /// Verifies every checksum and gives the file its name.
  ///
  /// - Parameter seal: Returns the attachment to store in place of the received one.
  public func finish(seal: ([UInt8]) throws -> [UInt8]) throws -> Backup.Made {
    guard var header, pending.count == trailerBytes else { throw Self.corrupt }
    if !pending.isEmpty {
      let received = Array(pending.dropLast(4))
      guard Self.checksum(received) == pending.read32(at: received.count) else {
        throw Self.corrupt
      }
      var attachment = try seal(received)
      header.attachmentBytes = UInt64(attachment.count)
      attachment.append32(Self.checksum(attachment))
      try writing { try file.write(contentsOf: attachment) }
    }
    try writing {
      try file.seek(toOffset: 0)
      try file.write(contentsOf: header.encoded())
      try file.synchronize()
    }
    guard (try? BackupFile.read(partial, to: nil)) != nil else { throw Self.corrupt }
    let name = isDirectory ? try Backup.name(in: target, header) : target
    try BackupFile.publish(partial, as: name)
    return Backup.Made(header: header, file: name, notes: [])
  }

  private static let corrupt: BackupError = BackupError(
    "the download is incomplete or corrupt, so no backup was written; try again")

  /// The length of the attachment with its checksum.
  private var trailerBytes: Int {
    header.map { $0.attachmentBytes == 0 ? 0 : Int($0.attachmentBytes) + 4 } ?? 0
  }

  private static func checksum(_ bytes: [UInt8]) -> UInt32 {
    bytes.withUnsafeBytes { CRC32C.checksum($0) }
  }

  private func writing(_ body: () throws -> Void) throws(BackupError) {
    do { try body() } catch {
      throw BackupError("\(target) cannot be written: \(error.localizedDescription)")
    }
  }
}
