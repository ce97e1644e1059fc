import APIServer
import ChildProcesses
import ClusterBackups
import EventStore
import Foundation
import KubernetesCore
import Logging
import Synchronization

/// `GET /taffrail/backup`: streams a backup of this server's replica, with the cluster's keys.
final class BackupRoute: Sendable {
  /// Each download occupies disk space until it ends.
  private static let maximumDownloads: Int = 2
  private static let chunkBytes: Int = 256 << 10

  private let source: ReplicaBackup
  private let logger: Logger
  private let downloads: Mutex<Int> = Mutex(0)

  init(source: ReplicaBackup, logger: Logger) {
    self.source = source
    self.logger = logger
  }

  var route: NonResourceRoute {
    NonResourceRoute(.get, ClusterBackup.path, isLongRunning: true) {
      try await self.respond(to: $0)
    }
  }

  private func respond(to request: NonResourceRequest) async throws -> NonResourceResponse {
    let base = try Self.base(of: request.query)
    if base != nil, let error = source.store.incrementalBackupError {
      throw APIStatus(code: 400, reason: "BadRequest", message: "\(error)")
    }
    let seat = try Seat(self)
    logger.notice("preparing a backup for download", metadata: ["user": "\(request.user.name)"])
    // Without a quorum, the local state is still worth saving.
    _ = await source.catchUp()
    let file = try await source.open(base: base, retaining: seat).file
    return NonResourceResponse(contentType: "application/octet-stream") { write in
      defer { withExtendedLifetime(seat) {} }
      while let chunk = try await OwnThread.value({ try file.read(upToCount: Self.chunkBytes) }),
        !chunk.isEmpty
      {
        try await write([UInt8](chunk))
      }
    }
  }

  /// Counts toward `maximumDownloads` for as long as it exists.
  private final class Seat: Sendable {
    private let route: BackupRoute

    init(_ route: BackupRoute) throws {
      try route.downloads.withLock { count in
        guard count < BackupRoute.maximumDownloads else {
          throw APIStatus(
            code: 429, reason: "TooManyRequests",
            message: "\(count) backups are being downloaded; try again later")
        }
        count += 1
      }
      self.route = route
    }

    deinit { route.downloads.withLock { $0 -= 1 } }
  }

  private static func base(of query: [String: String]) throws(APIStatus) -> Backup.Base? {
    let texts = ["base", "cluster", "since"].compactMap { query[$0] }
    guard !texts.isEmpty else { return nil }
    let numbers = texts.compactMap { UInt64($0) }
    guard numbers.count == 3, numbers[0] != 0 else {
      throw APIStatus(
        code: 400, reason: "BadRequest",
        message: "an incremental backup requires the numbers base, cluster and since")
    }
    return Backup.Base(
      name: "the base", id: numbers[0], clusterID: numbers[1], revision: numbers[2])
  }
}
