import ClusterMessages
import EtcdStore
import Foundation
import JSONDocument
import Keyspace

extension MemberRequest {
  /// Carries out a compaction, and rejects the requests that belong to the built-in store.
  static func answer(_ body: [UInt8], on store: EtcdStore) async -> (status: Int, body: JSONValue) {
    func failure(_ status: Int, _ message: String) -> (Int, JSONValue) {
      (status, ["message": .string(message)])
    }
    switch (try? JSONValue(parsing: body)).flatMap(MemberRequest.init(json:)) {
    case nil: return failure(400, "the body is not a valid membership change request")
    case .change: return failure(422, etcdMembershipMessage)
    case .transfer: return failure(422, etcdLeaderMessage)
    case .compact(let revision):
      do throws(StoreError) {
        let oldest = try await store.compact(
          to: revision, timeMilliseconds: UInt64(Date().timeIntervalSince1970 * 1_000))
        if store.missingPrivileges.contains(.compact) {
          return failure(
            422,
            "the history before revision \(oldest) is no longer served, but stays in etcd, because "
              + EtcdPrivilege.compact.warning)
        }
        return (
          200, ["oldestRevision": .int(Int64(clamping: max(oldest, store.status.oldestRevision)))]
        )
      } catch {
        switch error {
        case .future(let current): return failure(422, "the latest revision is \(current)")
        case .noSpace(let reason): return failure(507, reason)
        case .unavailable(let reason), .stopped(let reason): return failure(503, reason)
        default: return failure(500, "\(error)")
        }
      }
    }
  }
}
