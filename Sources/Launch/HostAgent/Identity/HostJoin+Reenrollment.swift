import ChildProcesses
import ClusterConfiguration
import Foundation
import HostEnrollment
import Supervision

extension HostJoin {
  /// Covers the server's check that the former machine has stopped.
  private static let moveSeconds: Int = 60

  /// Reads the host's files, and asks `server` if they leave its standing open.
  ///
  /// - Parameter host: The description in the files; nil if it is lost.
  func action(
    for host: HostConfiguration?, isConfigured: Bool, on machine: Machine, asking server: HostPort
  ) async -> JoinAction {
    let files: JoinAction.Files =
      host.map {
        .host(
          HostStanding(of: $0, home: home, on: machine),
          isInterrupted: FileManager.default.fileExists(atPath: staging.path))
      } ?? (isConfigured ? .incomplete : .absent)
    let configured = files.needsVerdict ? try? ConfiguredHost(home: home) : nil
    return await JoinAction(files, verdict: configured?.standing(accordingTo: [server], since: nil))
  }

  /// Joins with a new secret and new keys, and keeps the volumes. A copy that keeps its name takes
  /// the place of the original. A rejection changes nothing.
  func enrollAgain(
    after former: HostConfiguration, _ standing: HostStanding, on machine: Machine,
    network: NetworkRequirements, _ client: EnrollmentClient, _ directory: HostDirectory
  ) async throws {
    guard token != nil else { throw tokenRequired(because: "this machine needs a new enrollment") }
    let plan = ReenrollmentPlan(
      former: former, standing: standing, isServer: isServer, givenName: options.common.name,
      hostname: machine.name, recordedHostname: MachineRecord(home: home).hostname)
    var options = options
    options.common.name = plan.name
    var host =
      plan.keepsNode
      ? try options.updating(
        former, isServer: isServer, on: machine, families: network.families, hasMoved: true)
      : try options.resolve(on: machine, families: network.families)
    host.serverID = isServer ? former.serverID : nil
    for note in try options.notes(for: host, isRepeated: false) { progress.note(note) }
    try await host.requireExternalAddressSupport(of: knownServers, authority: client.authority)

    var retired: [String] = []
    try await HostPause.perform(home: home) {
      if !plan.keepsNode {
        try await progress.step("Checking this host") {
          try await Preflight.check(
            host, isServer: isServer, starts: options.starts, network: network, home: home)
        }
      }
      let title = "Joining as the \(isServer ? "server" : "worker") \(host.name) at "
      let response = try await progress.step(title + host.addresses.clusterList) {
        try await request(host, on: machine, plan, client)
      }
      if !plan.keepsNode {
        try await NodeTeardown(host: former, home: home)
          .removeAll(progress: progress, command: "taffrail join")
      }
      // Keeps the host stopped if the command is interrupted from here on.
      HostStanding.setDisowned(true, home: home)
      retired = try HostData(home: home).replicaIDs.map {
        try HostData(home: home).retire(replica: $0, before: "rejoin")
      }
      try replaceCredentials()
      try install(response, for: host, in: directory)
      try FileManager.default.removeItem(atPath: staging.path)
    }
    _ = try? await client.send(ConfiguredHost(home: home).request(.status), retrySeconds: 5)
    for path in retired { progress.note(HostData.obsoleteNote(path)) }
    let volumes = HostData(home: home).volumes.count
    if !plan.keepsName, volumes > 0 {
      progress.note(
        "Kept \(volumes) \(volumes == 1 ? "volume" : "volumes") of \(former.name) in "
          + "\(home.volumesFolder), which no pod of \(host.name) uses.")
    } else if plan.replacesOriginal {
      progress.note("This machine is now \(host.name). The cluster rejects the previous one.")
    }
  }

  /// Holds the new secret and keys until they are installed, for a repeated command.
  private static func staging(in home: TaffrailHome) -> TaffrailHome {
    TaffrailHome(path: "\(home.pkiFolder)/next")
  }

  /// Removes what an interrupted command has left after it installed the new credentials.
  static func removeStaging(in home: TaffrailHome) {
    try? FileManager.default.removeItem(atPath: staging(in: home).path)
  }

  private var staging: TaffrailHome { Self.staging(in: home) }

  private func request(
    _ host: HostConfiguration, on machine: Machine, _ plan: ReenrollmentPlan,
    _ client: EnrollmentClient
  ) async throws -> JoinResponse {
    // A staged secret that was copied from another machine may be that machine's by now.
    let record = MachineRecord(of: machine, host: host)
    if MachineRecord(home: staging) != record { Self.removeStaging(in: home) }
    try AtomicFile.createFolder(staging.path)
    try record.write(in: staging)
    // The host's routes are left out, because they can include its own to the cluster's ranges.
    var request = JoinRequest(
      token: token, hostSecret: try HostRepair(home: staging, log: { _ in }).ensureSecret(),
      host: host, isServer: isServer, routes: [],
      keys: isServer ? nil : try NodeCredentials(host: host, home: staging).ensureKeys())
    // After a restore, the cluster can also have the enrollment of a disowned host again.
    if plan.keepsName { request.formerSecret = try? AtomicFile.read(home.hostSecretFile) }
    do {
      return try await client.join(
        request, retrySeconds: max(retrySeconds, plan.keepsName ? Self.moveSeconds : 0))
    } catch let error as EnrollmentError where error.code < 500 {
      try? FileManager.default.removeItem(atPath: staging.path)
      throw error
    } catch  where plan.replacesOriginal && isServer {
      throw OperationError(
        "\(error). The other servers must form a quorum without this one. If they have moved too, "
          + "and all keep their addresses, delete \(MachineRecord.path(in: home)) on each instead")
    } catch {
      throw OperationError("the join did not complete: \(error); repeat the command")
    }
  }

  /// Deletes the former credentials, with the CA keys on a host that is no longer a server.
  private func replaceCredentials() throws {
    let files = FileManager.default
    let kept = ["next", "ca.crt"] + (isServer ? ClusterPKI.sharedFiles : [])
    for path in ["\(home.path)/\(SpareFiles.directoryName)", home.kubeconfig] {
      if files.fileExists(atPath: path) { try files.removeItem(atPath: path) }
    }
    for name in try files.contentsOfDirectory(atPath: home.pkiFolder) where !kept.contains(name) {
      try files.removeItem(atPath: "\(home.pkiFolder)/\(name)")
    }
    for name in try files.contentsOfDirectory(atPath: staging.pkiFolder) {
      guard let text = try AtomicFile.read("\(staging.pkiFolder)/\(name)") else { continue }
      try AtomicFile.write(text, to: "\(home.pkiFolder)/\(name)", mode: 0o600)
    }
  }
}
