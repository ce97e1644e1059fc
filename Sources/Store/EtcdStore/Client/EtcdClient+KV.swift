import Foundation
import GRPCCore
import Keyspace
import SwiftProtobuf
import Synchronization

typealias KeyValue = Etcdserverpb_KeyValue

extension EtcdClient {
  /// Time for a request that may read or write megabytes.
  static let bulkTimeout: Duration = .seconds(20)
  /// Point reads per transaction; half of etcd's default limit.
  static let batchSize: Int = 64
  private static let pageSize: Int64 = 2_000

  /// Performs a linearizable read.
  func range(_ request: Etcdserverpb_RangeRequest, timeout: Duration? = nil)
    async throws -> Etcdserverpb_RangeResponse
  {
    try await retrying(timeout: timeout) {
      try await $0.kv.range(request, metadata: EtcdChannel.metadata, options: $1)
    }
  }

  /// Sends a transaction until it gets a response. The transaction must be idempotent.
  func transact(
    if compares: [Etcdserverpb_Compare], then operations: [Etcdserverpb_RequestOp]
  ) async throws -> Etcdserverpb_TxnResponse {
    var request = Etcdserverpb_TxnRequest()
    request.compare = compares
    request.success = operations
    return try await retrying(timeout: Self.bulkTimeout) {
      try await $0.kv.txn(request, metadata: EtcdChannel.metadata, options: $1)
    }
  }

  /// Discards the history of all of etcd before `revision`, unless that has happened.
  func compact(to revision: Revision) async throws {
    var request = Etcdserverpb_CompactionRequest()
    request.revision = Int64(clamping: revision)
    do {
      _ = try await retrying(needing: .compact, timeout: Self.bulkTimeout) {
        try await $0.kv.compact(request, metadata: EtcdChannel.metadata, options: $1)
      }
    } catch EtcdError.compacted {
      denied.withLock { _ = $0.remove(.compact) }
    }
  }

  func status() async throws -> Etcdserverpb_StatusResponse {
    try await retrying(needing: .status) { try await $0.maintenance.status(.init(), options: $1) }
  }

  /// - Throws: `needsRootRole` if etcd knows the user and denies the call.
  private func retrying<Response: EtcdResponse>(
    needing privilege: EtcdPrivilege, timeout: Duration? = nil,
    _ body: (EtcdChannel, CallOptions) async throws -> Response
  ) async throws -> Response {
    try await retrying(timeout: timeout) { channel, options in
      do {
        let response = try await body(channel, options)
        denied.withLock { _ = $0.remove(privilege) }
        return response
      } catch let error as RPCError where error.message.hasSuffix("permission denied") {
        denied.withLock { _ = $0.insert(privilege) }
        throw EtcdError.needsRootRole(privilege)
      }
    }
  }

  /// Visits the keys under `prefix` at `revision`, a page at a time.
  func forEach(
    prefix: Data, at revision: Revision, keysOnly: Bool = false, _ body: (KeyValue) -> Void
  )
    async throws
  {
    var request = Etcdserverpb_RangeRequest(prefix: prefix, at: revision)
    request.limit = Self.pageSize
    request.keysOnly = keysOnly
    while true {
      let page: Etcdserverpb_RangeResponse
      do {
        page = try await range(request, timeout: Self.bulkTimeout)
      } catch {
        guard case EtcdError.responseTooLarge = error, request.limit > 1 else { throw error }
        request.limit = (request.limit + 7) / 8
        continue
      }
      for pair in page.kvs { body(pair) }
      guard page.more, let last = page.kvs.last else { return }
      request.key = last.key + [0]
    }
  }

  /// Returns the first key that each request finds.
  func read(_ requests: [Etcdserverpb_RangeRequest]) async throws -> [KeyValue?] {
    var results: [KeyValue?] = []
    var size = try await supportsReadTransactions() ? Self.batchSize : 1
    while results.count < requests.count {
      let batch = requests[results.count...].prefix(size)
      if batch.count == 1 {
        results.append(try await range(requests[results.count]).kvs.first)
        continue
      }
      do {
        let response = try await transact(if: [], then: batch.map { .range($0) })
        guard response.responses.count == batch.count else {
          throw EtcdError.unavailable("etcd returned an incomplete response")
        }
        results += response.responses.map(\.responseRange.kvs.first)
      } catch EtcdError.responseTooLarge, EtcdError.limitExceeded {
        size = batch.count / 2
      }
    }
    return results
  }

  /// etcd before 3.4.23, and 3.5 before 3.5.7, can crash when a read-only transaction fails or is
  /// cancelled.
  private func supportsReadTransactions() async throws -> Bool {
    var text = version.withLock { $0 }
    if text == nil {
      // Only versions long after that fix restrict Status.
      if denied.withLock({ $0.contains(.status) }) { return true }
      do { text = try await status().version } catch EtcdError.needsRootRole { return true }
      version.withLock { $0 = text }
    }
    let numbers = (text ?? "").split { !$0.isNumber }.prefix(3).compactMap { Int($0) }
    return !numbers.lexicographicallyPrecedes(
      numbers.starts(with: [3, 4]) ? [3, 4, 23] : [3, 5, 7])
  }
}

extension Data {
  /// The end of the range of all keys with this prefix. A zero byte means no end.
  var prefixEnd: Data { Data(Key(bytes: Array(self)).prefixEnd?.bytes ?? [0]) }
}

extension KeyValue {
  var revision: Revision { Revision(clamping: modRevision) }
}

extension EtcdResponse {
  /// etcd's revision when it served the request.
  var revision: Revision { Revision(clamping: header.revision) }
}

extension Etcdserverpb_RangeRequest {
  /// - Parameter revision: 0 reads the current state.
  init(key: Data, end: Data = Data(), at revision: Revision = 0, keysOnly: Bool = false) {
    self.init()
    self.key = key
    rangeEnd = end
    self.revision = Int64(clamping: revision)
    self.keysOnly = keysOnly
  }

  init(prefix: Data, at revision: Revision = 0) {
    self.init(key: prefix, end: prefix.prefixEnd, at: revision)
  }
}

extension Etcdserverpb_Compare {
  /// Compares the revision that last wrote `key`, which is 0 for an absent key.
  init(_ key: Data, _ result: CompareResult, _ revision: Revision) {
    self.init()
    self.key = key
    self.result = result
    target = .mod
    modRevision = Int64(clamping: revision)
  }
}

extension Etcdserverpb_RequestOp {
  static func put(_ key: Data, _ value: Data, lease: Int64 = 0) -> Self {
    var request = Etcdserverpb_PutRequest()
    request.key = key
    request.value = value
    request.lease = lease
    return with { $0.requestPut = request }
  }

  static func delete(_ key: Data, end: Data = Data()) -> Self {
    var request = Etcdserverpb_DeleteRangeRequest()
    request.key = key
    request.rangeEnd = end
    return with { $0.requestDeleteRange = request }
  }

  static func range(_ request: Etcdserverpb_RangeRequest) -> Self {
    with { $0.requestRange = request }
  }
}
