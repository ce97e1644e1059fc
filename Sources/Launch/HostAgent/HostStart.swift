import ClusterConfiguration
import HostEnrollment
import KubernetesClient
import Supervision
import UserText

/// The last step of `init` and `join`: starts the service and shows progress until the host is ready.
struct HostStart: Sendable {
  /// The limit of each wait; see `ProgressDeadline`.
  private static let timeoutSeconds: Int = 180
  /// The wait for `taffrail run` to appear, after which it is taken to have failed.
  private static let launchSeconds: Int = 20

  let host: ConfiguredHost
  let progress: ProgressReport

  private var home: TaffrailHome { host.home }

  /// - Parameter starts: False only prints how to start the host.
  func run(starts: Bool) async throws {
    let environment = home.path == TaffrailHome.defaultHostPath ? "" : "TAFFRAIL_HOME=\(quoted) "
    if let warning = host.configuration.externalAddressWarning { progress.note(warning) }
    guard starts else {
      if home.supervisor == nil {
        progress.note("\nThis host is configured. Start it with:\n\n  \(environment)taffrail run")
      }
      return
    }
    if home.supervisor == nil {
      try await progress.step("Starting \(SystemService.name)") {
        try await SystemService(home: home).enableAndStart(executable: Supervisor.ownExecutable())
      }
    }
    let pending = try await waitUntilReady()
    var message = "\n\(host.host.name) is \(pending.isEmpty ? "ready" : "running")."
    message += pending.map { "\n\n\($0.advice)" }.joined()
    if host.host.serverID != nil {
      message += pending.isEmpty ? " " : "\n\n"
      message += """
        Next:

          export KUBECONFIG=\(quoted)/kubeconfig
          kubectl get nodes -o wide
          \(environment)taffrail token create [--server]    prints the command that adds a host
        """
    }
    progress.note(message)
  }

  /// The data directory's path as one shell word.
  private var quoted: String { ShellWord.quoted(home.path) }

  /// - Returns: The add-ons that the node still awaits.
  private func waitUntilReady() async throws -> [PendingAddOn] {
    let client = host.client()
    if let server = host.serverProcessName {
      let goal = host.configuration.settings.etcd.isEnabled ? "load from etcd" : "catch up and vote"
      try await wait("Waiting for the server to \(goal)", log: server, followsReplica: true) {
        let member = try await client.send(host.request(.status), retrySeconds: 0).member
        return member == "voter" || member == "stateless"
          ? nil : "its membership is \(member ?? "none")"
      }
      try await wait("Waiting for the API at https://\(host.host.proxyAddress)", log: server) {
        let api = try HTTPSClient(
          configuration: KubeConfiguration.load(path: home.kubeconfig).withoutImpersonation(),
          options: .init(retryBudgetMilliseconds: 0))
        defer { api.shutDown() }
        // A slow failure must not extend the wait.
        if let reason = try await api.notReadyReason() { throw OperationError(reason) }
        return nil
      }
    }
    guard host.host.runsNode else { return [] }
    let network = host.configuration.settings.network
    let goal = network.disabled.contains(.network) ? "register" : "become Ready"
    var addOns: [PendingAddOn] = []
    try await wait("Waiting for the node to \(goal)", log: "kubelet-\(host.host.name)") {
      let status = try await client.send(host.request(.status), retrySeconds: 0)
      addOns = PendingAddOn.all(in: status, network: network)
      return addOns.contains(.networkPlugin) ? nil : status.nodeNotReady
    }
    return addOns
  }

  /// Polls until `pending` returns nil; otherwise it returns the reason to keep waiting.
  ///
  /// - Parameter followsReplica: Whether the growth of this host's replica counts as progress.
  private func wait(
    _ title: String, log: String, followsReplica: Bool = false,
    pending: () async throws -> String?
  ) async throws {
    let replica = followsReplica ? host.host.serverID.map(home.serverFolder) : nil
    try await progress.step(title) {
      var deadline = ProgressDeadline(limit: .seconds(Self.timeoutSeconds))
      try await ReadinessWait(for: log, in: home).run {
        let start = ContinuousClock.now
        let reason = try await pending()
        deadline.observe(responseTime: .now - start)
        return reason
      } failure: { reason, elapsed in
        let journal = "`journalctl -u \(SystemService.name)`"
        if elapsed > .seconds(Self.launchSeconds), home.supervisor == nil {
          throw OperationError("\(SystemService.name) is not running; see \(journal)")
        }
        let work = replica.map(ProgressDeadline.work) ?? 0
        guard deadline.isExpired(at: elapsed, work: work) else { return nil }
        return "not ready after \(elapsed.components.seconds) s: \(reason). The service keeps "
          + "trying: repeat this command to wait again. See \(journal)"
      }
    }
  }
}
