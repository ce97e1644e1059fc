import ClusterMessages
import EventStore
import Foundation
import JSONDocument
import Keyspace
import Raft

extension MemberRequest {
  /// Carries out the request in `body` on the replica of this server.
  static func answer(
    _ body: [UInt8], on replica: Replica
  ) async -> (status: Int, body: JSONValue) {
    func failure(_ status: Int, _ message: String) -> (Int, JSONValue) {
      (status, .object(["message": .string(message)]))
    }
    guard let json = try? JSONValue(parsing: body), let request = MemberRequest(json: json) else {
      return failure(400, "the body is not a valid membership change request")
    }
    do throws(StoreError) {
      switch request {
      case .change(let change): _ = try await replica.changeMembership(change)
      case .transfer(let server):
        guard let status = await replica.status(), status.role == .leader else {
          return failure(503, "this server is not the leader")
        }
        guard status.membership.voters.contains(server) else {
          return failure(422, "server \(server) is not a voter")
        }
        replica.transferLeadership(to: server)
      case .compact(let revision):
        let oldest = try await replica.compact(
          to: revision, timeMilliseconds: UInt64(Date().timeIntervalSince1970 * 1_000))
        return (200, .object(["oldestRevision": .int(Int64(clamping: oldest))]))
      }
      return (200, await ServerStatus(of: replica).json)
    } catch .future(let current) {
      return failure(422, "the latest revision is \(current)")
    } catch .invalid(let reason) {
      return failure(422, reason)
    } catch .unavailable(let reason) {
      return failure(503, reason)
    } catch .noSpace(let reason) {
      return failure(507, reason)
    } catch {
      return failure(500, "\(error)")
    }
  }
}
