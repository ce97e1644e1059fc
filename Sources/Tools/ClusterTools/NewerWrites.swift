import ClusterBackups
import ClusterConfiguration
import EventStore
import Foundation
import Keyspace
import S3Client

/// The known places with writes that a restore or a recovery would leave behind.
public struct NewerWrites: Sendable {
  /// One line for each place, with its lead over the source.
  public private(set) var sources: [String] = []
  /// One line for each place that could not be read.
  public private(set) var unchecked: [String] = []

  private let source: StoreRestore.Knowledge
  private let stream: StreamID?

  init(source: StoreRestore.Knowledge, streamRecord: Entry?) {
    self.source = source
    stream = StreamRecord.stream(in: streamRecord?.value)
  }

  init(than restore: StoreRestore) throws {
    self.init(
      source: restore.source, streamRecord: try restore.entries(prefix: StreamRecord.key).first)
  }

  /// Compares with a replica; nil if it is unreadable.
  public init?(thanReplica directory: String) {
    guard let reader = try? FolderHistory.open(directory).reader else { return nil }
    self.init(
      source: .init(clusterID: reader.meta.clusterID, revision: reader.newestRevision),
      streamRecord: try? reader.state(at: reader.newestRevision, prefix: StreamRecord.key).first)
  }

  /// Adds the bucket of continuous backup, if there is one.
  ///
  /// - Parameter settings: With absolute paths.
  public mutating func addBucket(_ settings: S3Settings) async {
    guard let location = settings.location, let stream else { return }
    do {
      sources += try await BucketContents(reading: S3Bucket(settings))
        .writes(after: source.revision, of: stream)
    } catch {
      unchecked.append("the bucket \(location) may have newer writes, but \(error)")
    }
  }

  /// Adds a data directory's retired replicas of the same cluster.
  public mutating func addKeptReplicas(in home: TaffrailHome) {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: home.path)) ?? []
    for name in names.sorted() where name.hasPrefix("server-") && name.contains(".before-") {
      let path = "\(home.path)/\(name)"
      guard let kept = StoreRestore.knowledge(of: path), kept.clusterID == source.clusterID,
        kept.revision > source.revision
      else { continue }
      sources.append("\(path) has \(kept.revision - source.revision) more revisions")
    }
  }
}
