import ClusterConfiguration
import Foundation
import HostEnrollment
import LocalCluster

/// `taffrail reset`: removes this host from its cluster and undoes `init` or `join`.
public struct HostReset: Sendable {
  /// The wait for a cluster that responds, which may be electing a leader.
  private static let retrySeconds: Int = 30

  private let home: TaffrailHome
  private let progress: ProgressReport

  public init(home: TaffrailHome, progress: ProgressReport = ProgressReport()) {
    self.home = home
    self.progress = progress
  }

  /// Whether this host holds the only replica, so that a reset deletes the cluster's data.
  public var deletesCluster: Bool { (try? ConfiguredHost(home: home))?.isOnlyServer == true }

  /// Safe to repeat. It also cleans up a host whose cluster is unreachable or whose files are
  /// corrupt, and then prints what remains to be done in the cluster.
  ///
  /// - Parameter force: Continues even if a running cluster cannot remove the host's server.
  public func run(force: Bool) async throws {
    guard HostDirectory.isUsed(home) else {
      guard access(home.path, R_OK | X_OK) == 0 || errno == ENOENT else {
        throw HomeError(path: home.path, message: "is not readable; run this command as root")
      }
      return progress.note("There is no host in \(home.path); nothing was changed.")
    }
    let directory = try HostDirectory(locking: home)
    let host = try? HostConfiguration.load(home: home)
    await refreshView()
    let configured = try? ConfiguredHost(home: home)
    var failure: String?
    if let configured, configured.host.serverID != nil, !configured.isOnlyServer {
      let client = Self.client(for: configured)
      failure = await attempt("Removing this server from the cluster") {
        try await leave(configured, client)
      }
      if let failure, client.hasReachedServer, !force {
        throw OperationError(
          "the cluster cannot remove this server: \(failure). Deleting its replica could cost the "
            + "cluster its quorum, so nothing was deleted. Start or remove the servers that are "
            + "down and try again, or use --force")
      }
    }
    try await SystemService(home: home).remove()
    // The configuration only tells `ClusterStop` that there are no nodes in namespaces.
    try await ClusterStop(
      configuration: ClusterConfiguration.parse(settings: "", path: home.hostFile), home: home,
      progress: progress
    ).stopProcesses(of: "host")
    if let configured, !configured.isOnlyServer, failure == nil {
      // After the kubelet has stopped, so that it does not register its Node again.
      failure = await attempt("Removing \(configured.host.name) from the cluster") {
        try await send(.unregister, configured, Self.client(for: configured))
      }
    }
    if host?.runsNode ?? FileManager.default.fileExists(atPath: "\(home.path)/node") {
      try await progress.step("Removing containers and network configuration") {
        let node = HostNode(host: host ?? .init(name: "unknown", address: ""), home: home)
        let failures = await node.tearDown()
        guard failures.isEmpty else {
          throw OperationError(
            "cleanup is incomplete; run `taffrail reset` again after resolving:\n"
              + failures.joined(separator: "\n"))
        }
      }
    }
    let kept = try await progress.step("Removing the host's files in \(home.path)") {
      try directory.remove()
    }
    if !kept.isEmpty { progress.note("Kept in \(home.path): \(kept.joined(separator: ", "))") }
    if let host, let cause = configured == nil ? "its files are incomplete" : failure {
      progress.note(Self.manualSteps(for: host, cause: cause))
    }
  }

  /// Updates `cluster.json` on a running server, where it can lag behind a membership change.
  private func refreshView() async {
    guard home.supervisor != nil, let configured = try? ConfiguredHost(home: home),
      configured.host.serverID != nil,
      let view = try? await configured.client(timeoutSeconds: 3)
        .send(configured.request(.status), retrySeconds: 0).view, !view.servers.isEmpty
    else { return }
    try? JSONFile.write(view, to: home.clusterViewFile)
  }

  /// Removes the host's server from the membership. The quorum for that change may need this
  /// server, so a stopped one runs meanwhile.
  private func leave(_ configured: ConfiguredHost, _ client: EnrollmentClient) async throws {
    var temporary: Supervisor?
    if home.supervisor == nil,
      let server = configured.serverProcess(executable: ClusterPlan.ownExecutable())
    {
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
      // The cluster no longer knows this host.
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

extension ConfiguredHost {
  fileprivate var isOnlyServer: Bool { host.serverID != nil && configuration.servers.count == 1 }
}
