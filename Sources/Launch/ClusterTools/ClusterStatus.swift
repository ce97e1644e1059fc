import ClusterMessages
import ComponentHealth
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore

/// What each server of a cluster says of its replica, asked one by one over its own API address.
public struct ClusterStatus: Sendable {
  public struct Replica: Sendable {
    public var id: Int
    public var address: String
    /// What the server answered at `/taffrail/status`; nil where it did not answer.
    public var answer: ServerStatus?
    /// Why it did not.
    public var failure: String?
    /// Where `cluster.conf` says that the other replicas reach it.
    public var peerAddress: String?
    /// False for a member of the store that `cluster.conf` doesn't name: where would one ask it?
    public var isNamed = true
    /// The epoch of the other cluster whose server responds at this address.
    public var foreignEpoch: UInt64?

    public var role: String { answer?.role ?? (isNamed ? "down" : "-") }
    public var pid: Int64? { answer?.pid }
  }

  /// How the command found the cluster, which determines the advice in `notes`.
  enum Source: Sendable {
    case file
    case host
    case kubeconfig
  }

  public var replicas: [Replica]
  var source: Source = .file
  /// The certificates in the local PKI directory; read only if no server reports any.
  var localCertificates: [ServerStatus.Certificate] = []

  /// The Raft leader, or the coordinator of a cluster on etcd.
  public var leader: Replica? { replicas.first { ["leader", "coordinator"].contains($0.role) } }

  /// Entries of the log that a replica is behind the furthest one.
  public func lag(of replica: Replica) -> Int64? {
    guard let applied = replica.answer?.applied else { return nil }
    let furthest = replicas.compactMap { $0.answer?.commit }.max() ?? applied
    return max(0, furthest - applied)
  }

  /// What a server is to the store, by the word of the leader where there is one: who is down, or was
  /// removed meanwhile, doesn't know.
  public func part(of replica: Replica) -> String {
    guard leader?.answer?.members != nil, !usesEtcd else {
      return replica.answer?.member ?? "-"
    }
    return member(replica.id) ?? "none"
  }

  /// Members that `cluster.conf` doesn't name count for majorities all the same.
  mutating func addUnnamedMembers() {
    for member in leader?.answer?.members ?? [] where !usesEtcd {
      guard let id = member.id.map({ Int($0) }),
        !replicas.contains(where: { $0.id == id })
      else { continue }
      let part = self.member(id) ?? "member"
      // One that is leaving is gone in some seconds.
      let failure =
        part == "leaving"
        ? nil
        : "a \(part) that is not listed in cluster.conf; add it there, or remove it with "
          + "`taffrail cluster remove \(id)`"
      replicas.append(
        Replica(id: id, address: "-", answer: nil, failure: failure, isNamed: false))
    }
    replicas.sort { $0.id < $1.id }
  }

  /// What somebody should know, and may have to do something about; a line each.
  public var notes: [String] {
    var notes: [String] = []
    for replica in replicas {
      if let failure = failure(of: replica) { notes.append("replica \(replica.id): \(failure)") }
      if let place = misplaced(replica) {
        notes.append(
          "replica \(replica.id): its peers connect to \(place), but cluster.conf has "
            + "\(replica.peerAddress ?? "-"); to change the address, run "
            + "`taffrail cluster remove \(replica.id)` and add it again")
      }
      for value in replica.answer?.health ?? [] {
        let subject = value.node.map { "node \($0)" } ?? "replica \(replica.id)"
        notes.append("\(subject): \(value.failure.message)")
      }
    }
    notes += restartNotes(now: .now) + etcdNotes + certificateNotes(now: .now)
    if replicas.allSatisfy({ $0.answer == nil }) {
      let advice =
        source == .file
        ? "start the cluster with `taffrail up`"
        : "check `systemctl status taffrail` on their hosts"
      notes.append("no server responds; \(advice)")
      if source != .file {
        notes.append(
          "if quorum is permanently lost, run `taffrail cluster recover` on a surviving server")
      }
    } else if leader == nil, !usesEtcd {
      notes.append(leaderlessNote)
    } else if let stallNote {
      notes.append(stallNote)
    }
    return notes
  }

  /// Why it does not answer, and what that means where it is no part of the cluster.
  private func failure(of replica: Replica) -> String? {
    guard let failure = replica.failure, replica.isNamed else { return replica.failure }
    switch part(of: replica) {
    case "leaving": return "it was removed from the cluster"
    case "none":
      return "it is not a cluster member; add it with `taffrail cluster add \(replica.id)`"
    default: return failure
    }
  }

  /// Where the members in the log say that a server is, if that is not where `cluster.conf` has it.
  private func misplaced(_ replica: Replica) -> String? {
    guard let wanted = replica.peerAddress, part(of: replica) != "leaving",
      let known = leader?.answer?.members?
        .first(where: { $0.id == Int64(replica.id) })?.peerAddress,
      // One that listened on a port that the system chose is not known by it.
      !known.hasSuffix(":0"), known != wanted
    else { return nil }
    return known
  }

  public static let header = [
    "ID", "PID", "ROLE", "MEMBER", "TERM", "REVISION", "APPLIED", "LAG", "LOG", "ADDRESS",
    "VERSION", "SYNC", "RTT",
  ]

  public var rows: [[String]] {
    replicas.map { replica in
      func text(_ value: Int64?) -> String { value.map(String.init) ?? "-" }
      func time(_ milliseconds: Int64?) -> String { milliseconds.map { "\($0)ms" } ?? "-" }
      let peer = leader?.answer?.peer(Int64(replica.id))
      return [
        String(replica.id), text(replica.pid), replica.role, part(of: replica),
        text(replica.answer?.term),
        text(replica.answer?.revision), text(replica.answer?.applied), text(lag(of: replica)),
        replica.answer?.logBytes.map(Self.size) ?? "-", replica.address,
        replica.answer?.build ?? "-",
        time(replica.answer?.syncMilliseconds ?? peer?.syncMilliseconds),
        time(peer?.roundTripMilliseconds),
      ]
    }
  }

  public var json: JSONValue {
    .object([
      "replicas": .array(
        replicas.map { replica in
          var object = replica.answer?.json.objectValue ?? JSONObject()
          object["id"] = JSONValue(replica.id)
          object["address"] = .string(replica.address)
          object["role"] = .string(replica.role)
          object["member"] = .string(part(of: replica))
          if let lag = lag(of: replica) { object["lag"] = .int(lag) }
          if let failure = replica.failure { object["failure"] = .string(failure) }
          return .object(object)
        }),
      "certificates": certificates.jsonField,
    ])
  }

  /// `16.0 MiB`.
  static func size(_ bytes: Int64) -> String {
    var value = Double(bytes)
    for unit in ["B", "KiB", "MiB"] {
      if value < 1024 { return "\((value * 10).rounded() / 10) \(unit)" }
      value /= 1024
    }
    return "\((value * 10).rounded() / 10) GiB"
  }
}
