import ChildProcesses
import ClusterConfiguration
import ContainerRuntime
import Foundation
import HostEnrollment
import Supervision

/// `taffrail reset`: removes this host from its cluster and undoes `init` or `join`.
public struct HostReset: Sendable {
  /// The wait for a cluster that responds, which may be electing a leader.
  private static let retrySeconds: Int = 30
  /// Covers a slow sync of the pid file, and the rewrite of a lost one.
  private static let pidFileTimeout: Duration = .seconds(30)

  private let home: TaffrailHome
  private let progress: ProgressReport

  public init(home: TaffrailHome, progress: ProgressReport = ProgressReport()) {
    self.home = home
    self.progress = progress
  }

  /// Safe to repeat. It also cleans up a host whose cluster is unreachable or whose files are
  /// corrupt, and then prints what remains to be done in the cluster.
  ///
  /// - Parameter confirm: Asks the user a question; throws unless the user agrees.
  public func run(_ policy: ResetPolicy, confirm: (String) throws -> Void) async throws {
    let data = HostData(home: home)
    let deletesData = policy.deletesVolumes && !(data.volumes + data.driverData).isEmpty
    guard HostDirectory.isUsed(home) || deletesData else {
      progress.note("There is no host in \(home.path); nothing was changed.")
      return noteVolumes()
    }
    let directory = try HostDirectory(locking: home)
    try? HostRepair(home: home, log: progress.note).restoreSpares()
    let host = try? HostConfiguration.load(home: home)
    let isEnrolled = await isEnrolled(host)
    if isEnrolled { await refreshView() }
    let configured = isEnrolled ? try? ConfiguredHost(home: home) : nil

    var failure: String?
    var standing: ResetPolicy.Standing =
      !isEnrolled ? .foreign : configured == nil ? .unknown : .onlyServer
    if let configured, configured.host.serverID != nil, !configured.isOnlyServer {
      failure = await attempt("Removing this server from the cluster") {
        try await leave(configured, Self.client(for: configured))
      }
      standing = failure.map { .member(failure: $0) } ?? .removed
    }
    // The replica of an interrupted `init` or `reset` was never served, or was already given up.
    let replicas = HostDirectory.holdsHost(home) ? data.replicaIDs : []
    let paths = replicas.map(home.serverFolder).joined(separator: ", ")
    let fate = replicas.isEmpty ? .delete : try policy.fate(of: paths, standing)
    if case .ask(let question) = fate { try confirm(question) }

    try await SystemService(home: home).remove()
    try await stopService()
    if let configured, !configured.isOnlyServer, failure == nil {
      // After the kubelet has stopped, so that it does not register its Node again.
      failure = await attempt("Removing \(configured.host.name) from the cluster") {
        try await send(.unregister, configured, Self.client(for: configured))
      }
    }
    try await NodeTeardown(host: host, home: home)
      .removeAll(progress: progress, command: "taffrail reset")
    if policy.deletesVolumes { try deleteVolumes() }
    for id in replicas {
      if fate == .keep {
        try keep(replica: id, isObsolete: !isEnrolled)
      } else {
        progress.note("Deleting the replica in \(home.serverFolder(id)).")
      }
    }
    let kept = try await progress.step("Removing the host's files in \(home.path)") {
      try directory.remove()
    }
    if !kept.isEmpty { progress.note("Kept in \(home.path): \(kept.joined(separator: ", "))") }
    noteVolumes()
    if isEnrolled, let host, let cause = configured == nil ? "its files are incomplete" : failure {
      progress.note(Self.manualSteps(for: host, cause: cause))
    }
  }

  /// Returns false, and says so, if the reset must leave the cluster alone.
  private func isEnrolled(_ host: HostConfiguration?) async -> Bool {
    guard let host else { return true }
    var standing = HostStanding(of: host, home: home)
    if case .copy(let difference) = standing {
      progress.note(
        "This is not the machine that joined as \(host.name) (\(difference)), so \(host.name) "
          + "stays in the cluster.")
      return false
    }
    if standing == .stale {
      progress.note("This server has an older history, so \(host.name) stays in the cluster.")
      return false
    }
    if let configured = try? ConfiguredHost(home: home), host.serverID != nil {
      standing = await configured.standingInCluster() ?? standing
    }
    if standing == .disowned { progress.note("The cluster has already removed this host.") }
    return standing == .enrolled
  }

  /// Stops `taffrail run`, which holds its lock before it has written its pid file.
  private func stopService() async throws {
    let path = "\(home.runFolder)/supervisor.lock"
    func isLocked() throws -> Bool {
      try access(path, F_OK) == 0 && FileLock.attempt(path: path) == nil
    }
    let deadline = ContinuousClock.now + Self.pidFileTimeout
    while home.supervisor == nil, try isLocked(), ContinuousClock.now < deadline {
      try await Task.sleep(for: .milliseconds(50))
    }
    try await home.stopProcesses(progress: progress)
    guard try isLocked() else { return }
    throw OperationError("`taffrail run` is still running; stop it and repeat this command")
  }

  /// Retires a replica together with the CAs, which makes it a source for `init --restore`.
  private func keep(replica id: Int, isObsolete: Bool) throws {
    rename(home.pkiFolder, "\(home.serverFolder(id))/pki")
    let path = try HostData(home: home).retire(replica: id, before: "reset")
    guard !isObsolete else { return progress.note(HostData.obsoleteNote(path)) }
    progress.note(
      "The replica may be the last copy of the cluster, so it is kept with its keys in \(path). "
        + "`taffrail init --restore` accepts that directory.")
  }

  private func deleteVolumes() throws {
    let volumes = HostData(home: home).volumes
    guard MountTable.unmount(below: volumes) else {
      throw OperationError("a file system is mounted in \(home.volumesFolder); unmount it")
    }
    for path in volumes {
      progress.note("Deleting the volume \(path).")
      try DirectoryTree.remove(path)
    }
    for path in HostData(home: home).driverData {
      progress.note("Deleting the driver data \(path).")
      try DirectoryTree.remove(path)
    }
  }

  private func noteVolumes() {
    for path in HostData(home: home).driverData {
      progress.note("Kept the driver data \(path); `taffrail reset --delete-volumes` deletes it.")
    }
    let count = HostData(home: home).volumes.count
    guard count > 0 else { return }
    progress.note(
      "Kept \(count) \(count == 1 ? "volume" : "volumes") in \(home.volumesFolder). If this host "
        + "joins again under its name, its pods find them; `taffrail reset --delete-volumes` "
        + "deletes them.")
  }

  /// Updates `cluster.json` on a running server, where it can lag behind a membership change.
  private func refreshView() async {
    guard home.supervisor != nil, let configured = try? ConfiguredHost(home: home),
      configured.host.serverID != nil,
      let view = try? await configured.client()
        .send(configured.request(.status), retrySeconds: 0).view, !view.servers.isEmpty,
      configured.cluster.includes(view.cluster)
    else { return }
    try? JSONFile.write(view, to: home.clusterViewFile)
  }

  /// Removes the host's server from the membership. The quorum for that change may need this
  /// server, so a stopped one runs meanwhile.
  private func leave(_ configured: ConfiguredHost, _ client: EnrollmentClient) async throws {
    var temporary: Supervisor?
    if home.supervisor == nil, let server = try configured.specWithoutNode().serverProcess {
      temporary = Supervisor(home: home) { _ in }
      temporary?.add(server)
    }
    var failure: (any Error)?
    do { try await send(.leave, configured, client) } catch { failure = error }
    temporary?.stop()
    await temporary?.waitUntilFinished()
    if let failure { throw failure }
  }

  /// Returns a client of the servers on other hosts.
  private static func client(for configured: ConfiguredHost) -> EnrollmentClient {
    let others = configured.view.servers.filter { $0.id != configured.host.serverID }
    return EnrollmentClient(servers: others.map(\.apiAddress), authority: configured.authority)
  }

  /// Sends `action`, and gives up at once if no server is reachable.
  private func send(
    _ action: HostRequest.Action, _ configured: ConfiguredHost, _ client: EnrollmentClient
  ) async throws {
    do {
      do {
        _ = try await client.send(configured.request(action), retrySeconds: 0)
      } catch let error as EnrollmentError where error.code == 503 && client.hasReachedServer {
        _ = try await client.send(configured.request(action), retrySeconds: Self.retrySeconds)
      }
    } catch let error as EnrollmentError where error.code == 403 {
      // The cluster no longer knows this host, or its secret. Only a server that has seen its own
      // removal can tell which.
      let isListed = configured.view.servers.contains { $0.id == configured.host.serverID }
      if action == .leave, isListed { throw error }
    }
  }

  /// Runs a step whose failure does not stop the reset, and returns the failure.
  private func attempt(_ title: String, _ body: () async throws -> Void) async -> String? {
    do {
      try await progress.step(title, body)
      return nil
    } catch {
      return "\(error)"
    }
  }

  private static func manualSteps(for host: HostConfiguration, cause: String) -> String {
    var commands = host.serverID.map { ["taffrail cluster remove \($0)"] } ?? []
    if host.runsNode { commands.append("kubectl delete node \(host.name)") }
    commands.append(
      "kubectl -n kube-system delete secret \(HostRecord.objectName(host: host.name))")
    return "\nWarning: the cluster still lists this host (\(cause)). If the cluster stays in use, "
      + "run on a server:\n\n" + commands.map { "  \($0)" }.joined(separator: "\n")
  }
}
