import Foundation
import Keyspace
import Logging
import Synchronization

/// The amount of history to keep in etcd. Compaction applies to all of etcd, not to one prefix.
public struct EtcdRetention: Sendable, Hashable {
  /// History that the size limit never discards, because clients may be paging through it.
  static let minimumMilliseconds: UInt64 = 60_000

  public var milliseconds: UInt64
  /// The size of etcd's database above which the older half of the history is compacted.
  public var bytes: Int64
  /// The time between two checks of these limits.
  public var interval: Duration = .seconds(10)

  public init(milliseconds: UInt64, bytes: Int64) {
    self.milliseconds = milliseconds
    self.bytes = bytes
  }
}

extension EtcdStore {
  /// Tracks etcd's status and oldest revision, and compacts if this server is the coordinator.
  func maintainHistory() async {
    var loggedError: String?
    repeat {
      do {
        let status = try await prefix.client.status()
        etcdStatus.withLock { $0 = status }
        try await history.oldestRevision()
        if let retention = options.retention, isCoordinator {
          try await compact(by: retention, usedBytes: status.dbSizeInUse)
        }
        loggedError = nil
      } catch {
        if "\(error)" != loggedError, !Task.isCancelled {
          logger.warning("cannot check or compact etcd's history; retrying: \(error)")
        }
        loggedError = "\(error)"
      }
    } while (try? await Task.sleep(for: options.retention?.interval ?? .seconds(10))) != nil
  }

  private func compact(by retention: EtcdRetention, usedBytes: Int64) async throws {
    let (oldest, newest) = (history.knownOldestRevision, hub.publishedRevision)
    let now = UInt64(Date().timeIntervalSince1970 * 1_000)
    func revision(ago milliseconds: UInt64) async throws -> Revision {
      try await history.revision(atMilliseconds: now - min(now, milliseconds), notAfter: newest)
        ?? 0
    }
    // `taffrail cluster compact` sets a floor through an ordinary write.
    var target = max(
      try await revision(ago: retention.milliseconds), Compaction.floor(in: hub.current) ?? 0)
    if usedBytes > retention.bytes, newest > oldest {
      let limit = try await revision(ago: EtcdRetention.minimumMilliseconds)
      let first = max(oldest, format.revision)
      target = max(target, min(limit, (first + newest) / 2))
    }
    guard target > oldest else { return }
    try await prefix.client.compact(to: target)
    try await history.oldestRevision()
  }
}
