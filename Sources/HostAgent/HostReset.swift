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
  public func run() async throws {
    guard HostDirectory.isUsed(home) else {
      guard access(home.path, R_OK | X_OK) == 0 || errno == ENOENT else {
        throw HomeError(path: home.path, message: "is not readable; run this command as root")
      }
      return progress.note("There is no host in \(home.path); nothing was changed.")
    }
    let directory = try HostDirectory(locking: home)
    let host = try? HostConfiguration.load(home: home)
    let configured = try? ConfiguredHost(home: home)
    var failure: String?
    if let configured, configured.host.serverID != nil, !configured.isOnlyServer {
      failure = await attempt("Removing this server from the cluster") {
        try await leave(configured)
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
        try await send(.unregister, configured)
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

  /// Removes the host's server from the membership. With two servers the change needs both, so a
  /// stopped server is started for it.
  private func leave(_ configured: ConfiguredHost) async throws {
    var temporary: Supervisor?
    if home.supervisor == nil, configured.configuration.servers.count == 2,
      let server = configured.serverProcess(executable: ClusterPlan.ownExecutable())
    {
      temporary = Supervisor(home: home) { _ in }
      temporary?.add(server)
    }
    var failure: (any Error)?
    do { try await send(.leave, configured) } catch { failure = error }
    temporary?.stop()
    await temporary?.waitUntilFinished()
    if let failure { throw failure }
  }

  /// Sends `action`, and gives up at once if no other server responds at all.
  private func send(_ action: HostRequest.Action, _ configured: ConfiguredHost) async throws {
    let others = configured.view.servers.filter { $0.id != configured.host.serverID }
    let client = EnrollmentClient(
      servers: others.map(\.apiAddress), authority: configured.authority)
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
