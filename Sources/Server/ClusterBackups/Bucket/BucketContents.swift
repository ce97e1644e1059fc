import EventStore
import Keyspace
import S3Client

/// The restorable streams under a prefix, as their object names describe them.
public struct BucketContents: Sendable {
  let url: String
  let streams: [StreamSummary]

  init(url: String, streams: [StreamSummary]) {
    self.url = url
    self.streams = streams.sorted { $0.fulls[0].timeMilliseconds < $1.fulls[0].timeMilliseconds }
  }

  /// Lists the bucket, which needs no passphrase.
  public init(reading bucket: S3Bucket) async throws {
    var streams: [StreamSummary] = []
    for stream in try await BackupStream.all(in: bucket) {
      let (fulls, batch) = (try await stream.fullBackups(), try await stream.newestBatch())
      if let found = StreamSummary(id: stream.id, fulls: fulls, newestBatch: batch) {
        streams.append(found)
      }
    }
    self.init(url: bucket.url, streams: streams)
  }

  /// One line for each stream, oldest first.
  public var lines: [String] { streams.map(\.line) }

  /// Describes each stream that has writes after `revision` of a cluster that shipped to `own`.
  public func writes(after revision: Revision, of own: StreamID) -> [String] {
    streams.filter { $0.id.family == own.family && $0.head.revision > revision }.map { stream in
      stream.id == own
        ? extent(of: stream, after: revision)
        : "\(url), stream \(stream.id), is of a later restore or recovery, and has writes until "
          + stream.head.time
    }
  }

  /// Describes each stream with writes that the restore or recovery of `record` left behind.
  func writes(abandonedBy record: RecoveryRecord, of own: StreamID) -> [String] {
    streams.filter {
      $0.id.family == own.family && $0.head.revision > record.sourceRevision
        && $0.head.revision < record.firstRevision
    }.map { extent(of: $0, after: record.sourceRevision) }
  }

  private func extent(of stream: StreamSummary, after revision: Revision) -> String {
    "\(url), stream \(stream.id), has \(stream.head.revision - revision) more revisions, until "
      + stream.head.time
  }
}
