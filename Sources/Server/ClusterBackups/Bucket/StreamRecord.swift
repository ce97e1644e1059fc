import Keyspace

/// The store key through which a cluster's servers agree on its stream: the cluster ID in
/// hexadecimal, a space and the stream ID. A restore carries it into the next cluster.
public enum StreamRecord {
  public static let key: Key = Key("\(ClusterFeatures.prefix)backup-stream")

  /// Returns the stream that a value of the key names, which may be that of an earlier cluster.
  public static func stream(in value: [UInt8]?) -> StreamID? {
    String(decoding: value ?? [], as: UTF8.self).split(separator: " ").last.flatMap { StreamID($0) }
  }

  /// Returns the cluster's stream, and starts one if the record is missing, belongs to an earlier
  /// cluster, or names `abandoned`.
  static func stream(
    in store: any EventStore, clusterID: UInt64, replacing abandoned: StreamID?, now: UInt64
  ) async throws(StoreError) -> StreamID {
    _ = try await store.barrier()
    let entry = store.current().get(key)
    let words = String(decoding: entry?.value ?? [], as: UTF8.self).split(separator: " ")
    let cluster = String(clusterID, radix: 16)
    let recorded = stream(in: entry?.value)
    if let recorded, words[0] == cluster, recorded != abandoned { return recorded }
    let stream = StreamID(parent: recorded)
    let result = try await store.commit(
      Transaction(
        compares: [Compare(key: key, revision: entry?.modRevision ?? 0)],
        mutations: [.put(key: key, value: Array("\(cluster) \(stream)".utf8), revisionOffset: nil)],
        provenance: Provenance(user: "system:apiserver", agent: "backup", verb: "update"),
        timeMilliseconds: now))
    guard case .committed = result else { throw .unavailable("another server began the stream") }
    return stream
  }
}
