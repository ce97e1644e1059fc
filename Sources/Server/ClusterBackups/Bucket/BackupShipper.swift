import ChildProcesses
import ClusterConfiguration
import EventStore
import Foundation
import Keyspace
import Logging
import S3Client
import SecretEncryption

/// Continuous backup on one server. While the server leads, it ships events and full backups.
///
/// It reads committed history at its own pace and holds no queue, so the bucket never delays a
/// write. Servers need no fencing: all upload the same committed events.
public final class BackupShipper: Sendable {
  /// The parts of a server that the shipper reads.
  public struct Source: Sendable {
    /// The store without decryption.
    var store: any EventStore
    var clusterID: UInt64
    var isLeader: @Sendable () async -> Bool
    /// Returns an up-to-date full backup with unsealed keys, as an open file.
    var fullBackup: @Sendable () async throws -> (file: FileHandle, header: BackupHeader)
    /// Reads the present keys from disk.
    var keys: @Sendable () throws -> BackupKeys

    public init(
      store: any EventStore, clusterID: UInt64, isLeader: @escaping @Sendable () async -> Bool,
      fullBackup: @escaping @Sendable () async throws -> (file: FileHandle, header: BackupHeader),
      keys: @escaping @Sendable () throws -> BackupKeys
    ) {
      self.store = store
      self.clusterID = clusterID
      self.isLeader = isLeader
      self.fullBackup = fullBackup
      self.keys = keys
    }
  }

  public struct Configuration: Sendable {
    /// With absolute paths.
    var s3: S3Settings
    var passphraseFile: String
    /// A missing setting, which prevents all shipping.
    var error: String?
    var fullInterval: Duration
    /// Leaves room within 10 seconds for an election and an upload.
    var batchInterval: Duration = .seconds(3)
    var batchBytes: Int = 4 << 20
    var cost: UInt8 = BackupKeys.defaultCost

    public init(_ settings: ServerSettings.Backups, home: TaffrailHome) {
      s3 = settings.s3.resolved(in: home)
      passphraseFile = home.resolve(settings.passphraseFile)
      error = settings.s3Error
      // Events are useless without a full backup, so `off` applies only to local files.
      fullInterval = .seconds(settings.intervalSeconds > 0 ? settings.intervalSeconds : 12 * 3_600)
    }

    /// The interval of checks that only read local state.
    var pollInterval: Duration { batchInterval / 3 }

    /// Reads the passphrase, the credentials and the CAs. Sends no request.
    public func checkFiles() async throws { _ = (try await passphrase(), try await bucket()) }

    func passphrase() async throws -> [UInt8] {
      if let error { throw BackupError(error) }
      return try await OwnThread.value { try Passphrase.read(file: passphraseFile) }
    }

    func bucket() async throws -> S3Bucket { try await OwnThread.value { try S3Bucket(s3) } }
  }

  private let source: Source
  private let configuration: Configuration
  private let monitor: ShippingMonitor

  public init(source: Source, configuration: Configuration, logger: Logger) {
    self.source = source
    self.configuration = configuration
    monitor = ShippingMonitor(logger: logger)
  }

  public var status: ShippingStatus { monitor.status }

  /// Runs until the task is cancelled.
  public func run() async {
    var abandoned: StreamID?
    var nextCheck = ContinuousClock.now
    var standby = StandbyCheck(configuration: configuration)
    repeat {
      do {
        if await source.isLeader() {
          monitor.update { $0.currentAt = $0.currentAt ?? .now }
          abandoned = try await lead(replacing: abandoned)
          continue
        }
        monitor.standBy()
        guard ContinuousClock.now >= nextCheck else { continue }
        // A follower reports missing or wrong files before it needs them.
        nextCheck = .now + configuration.batchInterval * 5
        let record = source.store.current().get(StreamRecord.key)
        try await standby.run(stream: StreamRecord.stream(in: record?.value))
        monitor.succeeded(.setup)
      } catch { monitor.failed(.setup, error) }
    } while (try? await Task.sleep(for: configuration.pollInterval)) != nil
  }

  /// Ships until leadership or the passphrase changes.
  ///
  /// - Returns: The stream, if the store's history no longer continues it.
  private func lead(replacing abandoned: StreamID?) async throws -> StreamID? {
    let passphrase = try await configuration.passphrase()
    let bucket = try await configuration.bucket()
    let stream = try await StreamRecord.stream(
      in: source.store, clusterID: source.clusterID, replacing: abandoned,
      now: ShippingSession.nowMilliseconds)
    let cipher = try await OwnThread.value { [configuration] in
      try StreamCipher(passphrase: passphrase, stream: stream, cost: configuration.cost)
    }
    monitor.update { $0.stream = stream }
    monitor.succeeded(.setup)
    let session = ShippingSession(
      source: source, configuration: configuration, monitor: monitor, passphrase: passphrase,
      cipher: cipher, bucket: bucket)
    let hasDiverged = await withTaskGroup(of: Void.self, returning: Bool.self) { group in
      group.addTask { await session.shipFullBackups() }
      defer { group.cancelAll() }
      return await session.shipEvents() == .diverged
    }
    guard hasDiverged else { return nil }
    monitor.logger.warning(
      "stream \(stream) has events that this cluster lacks, so a new stream begins")
    return stream
  }
}
