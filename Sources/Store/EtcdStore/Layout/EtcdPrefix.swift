import Foundation
import Keyspace

/// One cluster's prefix in etcd: its ownership, and reads of its whole state.
struct EtcdPrefix: Sendable {
  /// The state at one revision of etcd.
  struct Contents: Sendable {
    var entries: [Entry] = []
    /// The latest commit; `nil` in a new cluster.
    var commit: KeyValue?
    /// The etcd revision that was read.
    var readRevision: Revision

    /// The revision of the latest change.
    var revision: Revision { entries.reduce(commit?.revision ?? 0) { max($0, $1.modRevision) } }
  }

  let client: EtcdClient
  let layout: EtcdLayout

  init(_ configuration: EtcdConfiguration) {
    client = EtcdClient(configuration)
    layout = EtcdLayout(prefix: configuration.prefix)
  }

  /// Names the prefix in errors.
  var name: String { "the etcd prefix \(client.configuration.prefix)" }

  /// Returns the format; `nil` if the prefix is empty. Writes nothing.
  ///
  /// - Throws: If the prefix holds another program's keys or lies inside another cluster's prefix.
  func inspect() async throws -> EtcdFormat? {
    let response: Etcdserverpb_RangeResponse
    do {
      response = try await client.range(.init(key: layout.format))
    } catch EtcdError.unavailable(let reason) {
      throw EtcdError.unavailable(
        "\(reason); check that etcd runs and has a leader, and that the URLs and certificates "
          + "are right")
    }
    var format: EtcdFormat?
    if let pair = response.kvs.first { format = try EtcdFormat(pair) }
    let ranges = format == nil ? [(layout.prefix, layout.prefix.prefixEnd)] : layout.foreignRanges
    for (start, end) in ranges {
      var request = Etcdserverpb_RangeRequest(
        key: start, end: end, at: response.revision, keysOnly: true)
      request.limit = 1
      guard let found = try await client.range(request, timeout: EtcdClient.bulkTimeout).kvs.first
      else { continue }
      throw EtcdError.unusable(
        "\(name) holds another program's data, such as the key "
          + "\(String(decoding: found.key, as: UTF8.self).debugDescription); nothing was changed. "
          + "Choose an unused prefix with --etcd-prefix")
    }
    if format == nil { try await rejectNesting() }
    return format
  }

  /// Returns the format of a complete cluster.
  ///
  /// - Parameter creating: Whether to create a cluster in an empty prefix.
  func open(creating: Bool) async throws -> EtcdFormat {
    var found = try await inspect()
    if found == nil, creating {
      let format = EtcdFormat(clusterID: .random(in: 1 ... .max), origin: .created)
      // If this fails, another server or program was faster.
      _ = try await client.transact(if: [isEmpty], then: [.put(layout.format, format.value)])
      found = try await inspect()
    }
    guard let found else { throw EtcdError.unusable("\(name) is empty; check --etcd-prefix") }
    guard found.origin != .restoring else {
      throw EtcdError.unusable("\(name) holds an unfinished restore; run the restore again")
    }
    return found
  }

  /// Holds if the prefix has no keys.
  var isEmpty: Etcdserverpb_Compare {
    var compare = Etcdserverpb_Compare(layout.prefix, .equal, 0)
    compare.rangeEnd = layout.prefix.prefixEnd
    return compare
  }

  /// Reads the current state, again if etcd compacts it between two pages.
  ///
  /// - Throws: `unusable` if the prefix no longer has `format`.
  func contents(_ format: EtcdFormat) async throws -> Contents {
    while true {
      do {
        let marker = try await client.range(.init(key: layout.format))
        guard marker.kvs.first?.revision == format.revision else { throw replaced }
        var contents = Contents(readRevision: marker.revision)
        contents.commit = try await client.range(.init(key: layout.commit, at: marker.revision))
          .kvs.first
        contents.entries = try await entries(prefix: Key(""), at: marker.revision)
        return contents
      } catch EtcdError.compacted {
        continue
      }
    }
  }

  func entries(prefix: Key, at revision: Revision, keysOnly: Bool = false) async throws
    -> [Entry]
  {
    var entries: [Entry] = []
    try await client.forEach(prefix: layout.etcdKey(prefix), at: revision, keysOnly: keysOnly) {
      pair in
      if let entry = layout.entry(pair) { entries.append(entry) }
    }
    return entries
  }

  /// Returns the servers that hold a lease, ordered by ID.
  func members() async throws -> [EtcdMember] {
    try await client.range(.init(prefix: layout.members)).kvs.compactMap { pair in
      UInt64(String(decoding: pair.key.dropFirst(layout.members.count), as: UTF8.self)).map {
        EtcdMember(id: $0, apiAddress: String(decoding: pair.value, as: UTF8.self))
      }
    }.sorted { $0.id < $1.id }
  }

  var replaced: EtcdError {
    .unusable(
      "\(name) was deleted, restored or rolled back while this server ran; restart the server")
  }

  private func rejectNesting() async throws {
    let text = client.configuration.prefix
    for slash in text.indices.dropLast() where text[slash] == "/" {
      let outer = String(text[...slash])
      let pair: KeyValue?
      do {
        pair = try await client.range(.init(key: EtcdLayout(prefix: outer).format)).kvs.first
      } catch EtcdError.unusable {
        continue  // The etcd user may read only its own prefix.
      }
      if let pair, try EtcdFormat(pair) != nil {
        throw EtcdError.unusable(
          "\(name) lies inside the cluster at \(outer); choose another --etcd-prefix")
      }
    }
  }
}
