import Keyspace
import KubernetesCore
import S3Client

/// Lists and expires the objects of one stream. Objects with other names are ignored.
public struct BackupStream: Sendable {
  /// The deletions of one call of `expire`, so that a backlog delays no full backup.
  private static let deletionsAtOnce: Int = 200

  public let bucket: S3Bucket
  public let id: StreamID

  public init(bucket: S3Bucket, id: StreamID) {
    self.bucket = bucket
    self.id = id
  }

  /// Returns the streams under the bucket's prefix.
  static func all(in bucket: S3Bucket) async throws -> [BackupStream] {
    var ids: [StreamID] = []
    try await bucket.forEachPage("") { page in
      ids += page.directories.compactMap { StreamID($0.dropLast()) }
      return true
    }
    return ids.map { BackupStream(bucket: bucket, id: $0) }
  }

  func key(_ name: String) -> String { "\(id)/\(name)" }

  /// Returns the full backups, oldest first.
  public func fullBackups() async throws -> [StreamObject] {
    try await listFullBackups().map(\.object)
  }

  public func newestBatch() async throws -> StreamObject? {
    var found: StreamObject?
    try await bucket.forEachPage(key(StreamObject.eventsDirectory), limit: 10) { page in
      found = page.objects.lazy.compactMap(parse).first
      return found == nil
    }
    return found
  }

  /// Returns the batches with events after `revision`, newest first.
  func batches(after revision: Revision) async throws -> [StreamObject] {
    var found: [StreamObject] = []
    try await bucket.forEachPage(key(StreamObject.eventsDirectory)) { page in
      let listed = page.objects.compactMap(parse)
      found += listed.filter { $0.revision > revision }
      return listed.allSatisfy { $0.revision > revision }
    }
    return found
  }

  /// Deletes objects that no restore within the retention period needs. Full backups go first, so
  /// that an interruption leaves none without its events.
  ///
  /// - Returns: Whether more remain to be deleted.
  public func expire(retentionSeconds: Int) async throws -> Bool {
    let listed = try await listFullBackups()
    guard let newest = listed.last else { return false }
    // The earlier of two clocks, so that one that runs ahead expires nothing early.
    let now = min(newest.object.timeMilliseconds, newest.stored ?? .max)
    let fulls = listed.map(\.object)
    let expired = BucketRetention.expiredCount(
      of: fulls, now: now, retentionMilliseconds: UInt64(retentionSeconds) * 1_000)
    for full in fulls.prefix(min(expired, Self.deletionsAtOnce)) {
      try await bucket.delete(key(full.name))
    }
    guard expired <= Self.deletionsAtOnce else { return true }
    let oldest = fulls[expired].revision
    var (batches, hasMore): ([StreamObject], Bool) = ([], false)
    // A page may be empty although more follow.
    try await bucket.forEachPage(
      key(StreamObject.eventsDirectory), after: key(StreamObject.eventsKey(oldest)),
      limit: Self.deletionsAtOnce
    ) { page in
      batches = page.objects.compactMap(parse).filter { $0.revision <= oldest }
      hasMore = page.next != nil
      return batches.isEmpty
    }
    for batch in batches { try await bucket.delete(key(batch.name)) }
    return hasMore
  }

  /// `stored` is the time of the upload by the bucket's clock, in milliseconds since 1970.
  private func listFullBackups() async throws -> [(object: StreamObject, stored: UInt64?)] {
    var found: [(object: StreamObject, stored: UInt64?)] = []
    try await bucket.forEachPage(key(StreamObject.fullDirectory)) { page in
      for listed in page.objects {
        guard let object = parse(listed) else { continue }
        let stored = Timestamp(parsing: listed.lastModified).map {
          UInt64(clamping: $0.milliseconds)
        }
        found.append((object, stored))
      }
      return true
    }
    return found.sorted {
      ($0.object.revision, $0.object.timeMilliseconds)
        < ($1.object.revision, $1.object.timeMilliseconds)
    }
  }

  private func parse(_ listed: S3Bucket.Object) -> StreamObject? {
    StreamObject(name: String(listed.key.dropFirst(key("").count)), size: listed.size)
  }
}
