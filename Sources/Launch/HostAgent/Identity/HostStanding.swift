import ChildProcesses
import ClusterConfiguration
import ComponentHealth
import Foundation
import HostEnrollment

/// Whether a machine may act for the enrollment in its files.
enum HostStanding: Sendable, Hashable {
  case enrolled
  /// The files are from another machine, which differs as described.
  case copy(difference: String)
  /// The cluster has removed or replaced the host.
  case disowned
  /// The host's replica is from before other servers joined, and has served without them.
  case stale

  /// The file that keeps a disowned host stopped while it reaches no server.
  static let markerName: String = "disowned"

  /// Reads the host's files, and asks no server.
  init(of host: HostConfiguration, home: TaffrailHome, on machine: Machine = .current) {
    if let difference = MachineRecord(home: home).difference(from: machine, host: host) {
      self = .copy(difference: difference)
    } else if FileManager.default.fileExists(atPath: Self.marker(home)) {
      self = .disowned
    } else {
      self = Self.isStale(home) ? .stale : .enrolled
    }
  }

  static func isStale(_ home: TaffrailHome) -> Bool { access(home.staleMarkerFile, F_OK) == 0 }

  /// A failed write, as on a full disk, only costs another question to the servers.
  static func setDisowned(_ isDisowned: Bool, home: TaffrailHome) {
    if isDisowned {
      try? AtomicFile.write("", to: marker(home), mode: 0o600)
    } else {
      unlink(marker(home))
    }
  }

  private static func marker(_ home: TaffrailHome) -> String { "\(home.path)/\(markerName)" }

  /// Returns the reason why the host runs nothing, and the way out; nil if it is enrolled.
  func failure(of configured: ConfiguredHost) -> ComponentFailure? {
    let host = configured.host
    let known = self == .stale ? configured.newerServers : configured.view.servers
    let server = known.first { $0.id != host.serverID }.map { "\($0.apiAddress)" } ?? "SERVER:6443"
    let join =
      "taffrail join https://\(server) --token TOKEN" + (host.serverID == nil ? "" : " --server")
      + (host.runsNode ? "" : " --no-node")
    switch self {
    case .enrolled: return nil
    case .disowned:
      return ComponentFailure(
        cause: "the cluster has removed \(host.name) or given its name to another machine, so this "
          + "host runs nothing, and keeps its volumes",
        remedy: "to join again, run `\(join) --name NAME` with a new token and a name that no "
          + "other machine has. Pods find these volumes only under the name \(host.name)")
    case .stale:
      return ComponentFailure(
        cause:
          "the cluster has a newer history than the disk of \(host.name), which is from before "
          + "other servers joined, so this server has stopped. Its containers and volumes stay",
        remedy: "run `\(join)` with a token of another server. Only if all of them "
          + "are lost, `taffrail cluster recover` continues from this older state")
    case .copy(let difference):
      let move = configured.isOnlyServer ? "taffrail init" : "\(join) --name \(host.name)"
      return ComponentFailure(
        cause: "this is not the machine that joined as \(host.name) (\(difference)), so it "
          + "starts nothing",
        remedy:
          "on a clone, run `\(join) --name NEW_NAME` or `taffrail reset`. If \(host.name) has "
          + "moved here and its old machine is off, run `\(move)`")
    }
  }
}

extension ConfiguredHost {
  /// The API addresses of the servers on other hosts.
  var otherServers: [HostPort] { view.servers.filter { $0.id != host.serverID }.map(\.apiAddress) }

  /// On a stale host: the servers of the newer history, as another host has reported them.
  var newerServers: [ClusterView.Server] {
    (try? JSONFile.read([ClusterView.Server].self, at: home.staleMarkerFile)) ?? []
  }

  /// Returns whether `error` reports the removal of this host's enrollment.
  func isDisowned(by error: any Error) -> Bool {
    (error as? EnrollmentError)?.removed == EnrollmentID(secret: secret)
  }

  /// Returns nil if none of the other servers can tell.
  func standingInCluster() async -> HostStanding? {
    await standing(accordingTo: otherServers, since: view)
  }

  /// Asks all of `servers`. One that has recorded a removal decides, because removed servers can
  /// form a quorum of their old membership.
  ///
  /// - Parameter seen: A server that lacks its history does not count, and learns of it.
  /// - Returns: Nil if none of them can tell.
  func standing(accordingTo servers: [HostPort], since seen: ClusterView?) async -> HostStanding? {
    await withTaskGroup(of: HostStanding?.self) { group in
      for server in servers {
        group.addTask {
          let client = EnrollmentClient(servers: [server], authority: authority)
          var request = request(.status)
          request.attest(seen)
          do {
            _ = try await client.send(request, retrySeconds: 0)
            return .enrolled
          } catch { return isDisowned(by: error) ? .disowned : nil }
        }
      }
      var result: HostStanding?
      for await case let standing? in group where result != .disowned { result = standing }
      return result
    }
  }
}
