import EtcdStore
import Foundation
import JSONDocument

extension ServerStatus {
  /// The `member` of every server on etcd.
  public static let statelessMember: String = "stateless"

  /// Describes a server on etcd. Its role is `coordinator`, `server` or `disconnected`.
  static func json(of store: EtcdStore) -> JSONValue {
    func number(_ value: some BinaryInteger) -> JSONValue { .int(Int64(clamping: value)) }
    let status = store.status
    let role = !status.isConnected ? "disconnected" : store.isCoordinator ? "coordinator" : "server"
    let members = store.members.map { member in
      var json: JSONValue = ["id": number(member.id), "member": .string(statelessMember)]
      if !member.apiAddress.isEmpty { json["apiAddress"] = .string(member.apiAddress) }
      return json
    }
    let etcd: JSONValue = [
      "endpoint": .string(status.endpoint), "prefix": .string(store.configuration.prefix),
      "version": .string(status.version), "databaseBytes": number(status.databaseBytes),
      "usedBytes": number(status.usedBytes), "oldestRevision": number(status.oldestRevision),
      "errors": .array(status.errors.map { .string($0) }),
      "warnings": .array(store.missingPrivileges.map { .string($0.warning) }),
    ]
    return [
      "id": number(store.options.memberID), "pid": number(getpid()), "process": .string(process),
      "role": .string(role), "member": .string(statelessMember), "members": .array(members),
      "revision": number(status.revision), "keys": number(status.keyCount),
      "stateBytes": number(status.stateBytes), "etcd": etcd,
    ]
  }
}
