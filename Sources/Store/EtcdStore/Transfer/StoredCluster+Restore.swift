import Foundation
import JSONDocument
import Keyspace

extension StoredCluster {
  /// The most revisions by which a restore advances etcd. Each takes one write.
  public static let maximumAdvance: Revision = 3_000_000
  private static let advanceWriters: Int = 128
  private static let batchBytes: Int = 512 << 10
  private static let versionPath: [[UInt8]] = [
    Array("metadata".utf8), Array("resourceVersion".utf8),
  ]

  /// Checks everything that would make `restore` fail halfway. Writes nothing.
  ///
  /// - Returns: The number of revisions by which etcd must advance.
  public func checkRestore(of entries: [Entry], beyond revision: Revision) async throws -> Revision
  {
    _ = try await prefix.inspect()
    try await requireStopped()
    if let largest = entries.max(by: { $0.value.count < $1.value.count }) {
      // No revision is less than 0, so etcd checks the size and writes nothing.
      do {
        _ = try await prefix.client.transact(
          if: [.init(prefix.layout.format, .less, 0)], then: [operation(largest)])
      } catch EtcdError.limitExceeded(let reason) {
        throw EtcdError.limitExceeded("cannot restore \(largest.key): \(reason)")
      }
    }
    let current = try await prefix.client.range(.init(key: prefix.layout.format)).revision
    let distance = revision - min(revision, current)
    guard distance <= Self.maximumAdvance else {
      throw EtcdError.unusable(
        "etcd is at revision \(current), but the restored cluster must begin after \(revision) so "
          + "that no resourceVersion goes back. Nothing was changed. Save a snapshot with `etcdctl "
          + "snapshot save FILE`, recreate each member with `etcdutl snapshot restore FILE "
          + "--bump-revision \(distance) --mark-compacted`, and restore again")
    }
    return distance
  }

  /// Replaces the prefix's content by `entries`, at revisions after `revision`.
  ///
  /// Servers reject the prefix until the last transaction, and an interrupted restore can be
  /// repeated. Call `checkRestore` first.
  ///
  /// - Returns: The first revision of the new cluster.
  public func restore(_ entries: [Entry], clusterID: UInt64, beyond revision: Revision) async throws
    -> Revision
  {
    let layout = prefix.layout
    let previous = try await prefix.inspect()
    let restoring = try await write(
      EtcdFormat(clusterID: clusterID, origin: .restoring),
      if: previous.map { .init(layout.format, .equal, $0.revision) } ?? prefix.isEmpty,
      with: [.delete(layout.commit)]
        + [layout.data, layout.requests].map { .delete($0, end: $0.prefixEnd) })
    let isOurs = Etcdserverpb_Compare(layout.format, .equal, restoring)
    try await advance(to: revision, if: isOurs)
    // Namespaces go first, because access to history compares their creation with their objects'.
    let namespaces = Key("namespaces/")
    for group in [true, false].map({ first in
      entries.filter { $0.key.hasPrefix(namespaces) == first }
    }) {
      try await put(group, if: isOurs)
    }
    // The record dates the restore. It needs a mutation, so it names one without an effect.
    let record = Transaction(
      mutations: [.delete(key: Key("cluster/restore"))],
      provenance: Provenance(user: "system:restore", verb: "create"),
      timeMilliseconds: UInt64(Date().timeIntervalSince1970 * 1_000))
    return try await write(
      EtcdFormat(clusterID: clusterID, origin: .restored), if: isOurs,
      with: [.put(layout.commit, EtcdLayout.record(of: record))])
  }

  /// Writes the format with `operations`, and returns the revision.
  private func write(
    _ format: EtcdFormat, if compare: Etcdserverpb_Compare,
    with operations: [Etcdserverpb_RequestOp]
  ) async throws -> Revision {
    _ = try await prefix.client.transact(
      if: [compare], then: operations + [.put(prefix.layout.format, format.value)])
    // The compare also fails if an earlier attempt succeeded, so only the value tells.
    guard let pair = try await prefix.client.range(.init(key: prefix.layout.format)).kvs.first,
      pair.value == format.value
    else { throw overtaken }
    return pair.revision
  }

  /// Raises etcd's revision with empty writes, because its API has no other way.
  private func advance(to revision: Revision, if isOurs: Etcdserverpb_Compare) async throws {
    guard try await prefix.client.range(.init(key: prefix.layout.format)).revision < revision
    else { return }
    try await withThrowingTaskGroup(of: Void.self) { group in
      for slot in 0..<Self.advanceWriters {
        let put = Etcdserverpb_RequestOp.put(prefix.layout.slot(of: UInt64(slot)), Data())
        group.addTask(executorPreference: EtcdLoop.shared) {
          while try await self.commit([put], if: isOurs) < revision {}
        }
      }
      for try await _ in group {}
    }
  }

  private func put(_ entries: [Entry], if isOurs: Etcdserverpb_Compare) async throws {
    var rest = entries[...]
    var size = EtcdClient.batchSize
    while let first = rest.first {
      var bytes = 0
      let fitting = rest.prefix(size).prefix { entry in
        bytes += entry.key.bytes.count + entry.value.count
        return bytes <= Self.batchBytes
      }
      let batch = fitting.isEmpty ? [first] : Array(fitting)
      do {
        _ = try await commit(batch.map(operation), if: isOurs)
        rest = rest.dropFirst(batch.count)
      } catch EtcdError.limitExceeded where batch.count > 1 {
        size = batch.count / 2
      }
    }
  }

  private func commit(_ operations: [Etcdserverpb_RequestOp], if isOurs: Etcdserverpb_Compare)
    async throws -> Revision
  {
    let response = try await prefix.client.transact(if: [isOurs], then: operations)
    guard response.succeeded else { throw overtaken }
    return response.revision
  }

  /// Puts an entry with an empty `resourceVersion`, which readers fill with etcd's revision.
  private func operation(_ entry: Entry) -> Etcdserverpb_RequestOp {
    var value = entry.value
    var offset: Int?
    if value.first == UInt8(ascii: "{"),
      let quoted = JSONScan.range(of: Self.versionPath, in: value),
      quoted.count >= 2
    {
      value.removeSubrange((quoted.lowerBound + 1)..<(quoted.upperBound - 1))
      offset = quoted.lowerBound + 1
    }
    return prefix.layout.operation(.put(key: entry.key, value: value, revisionOffset: offset))
  }

  private var overtaken: EtcdError {
    .unusable("another restore or server changed \(name) meanwhile; stop it and restore again")
  }
}
