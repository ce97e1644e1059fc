import ChildProcesses
import ClusterConfiguration
import Foundation
import LocalCluster

/// `taffrail run`: supervises a host's processes and serves its local API proxy.
public enum HostRun {
  private static let rotationSeconds: Int = 5

  /// Runs until `waitForStop` returns. Containers keep running afterwards.
  ///
  /// - Throws: An error that names what keeps the host from starting.
  public static func run(
    home: TaffrailHome, log: @escaping @Sendable (String) -> Void,
    waitForStop: @Sendable () async -> Void
  ) async throws {
    let configured = try ConfiguredHost(home: home)
    let host = configured.host
    if let error = Preflight.missingPrerequisites(host) { throw OperationError(error) }
    try home.prepare()
    guard let lock = try FileLock.attempt(path: "\(home.runFolder)/supervisor.lock") else {
      throw HomeError(
        path: home.path, message: "is in use by another `taffrail run`; stop it first")
    }
    defer { withExtendedLifetime(lock) {} }
    if host.serverID != nil {
      try ClusterPKI.ensure(configuration: configured.configuration, home: home)
    } else {
      // Picks up an edited proxy port. Missing files are replaced by the first sync.
      try? NodeCredentials(host: host, home: home)
        .writeKubeconfig(cluster: configured.configuration.name)
    }
    OOMProtection.protectCurrentProcess()

    let proxy = EndpointProxy(
      backends: configured.configuration.servers.map(\.apiAddress),
      preferred: host.server?.apiAddress, log: log)
    let closeListener: @Sendable () async -> Void
    do {
      let listener = try await proxy.listen(on: host.proxyAddress)
      closeListener = { try? await listener.close() }
    } catch {
      let cause = PortCheck.holder(of: host.proxyAddress).map { "it is in use by \($0)" }
      throw OperationError(
        "the API proxy cannot listen on \(host.proxyAddress): \(cause ?? "\(error)"); free the "
          + "port, or change ports.proxy in \(home.hostFile)")
    }
    if let own = ProcessIdentity.running(pid: getpid()) {
      try AtomicFile.write(own.text, to: home.pidFile("supervisor"), mode: 0o644)
    }
    log("starting \(host.name) at \(host.address); process logs are in \(home.logsFolder)")

    let executable = ClusterPlan.ownExecutable()
    let supervisor = Supervisor(home: home, log: log)
    if let server = configured.serverProcess(executable: executable) { supervisor.add(server) }
    let sync = Task { await HostSync(configured, proxy: proxy, log: log).run() }
    let node = Task {
      guard host.runsNode else { return }
      await HostNode(host: host, home: home).start(
        configuration: configured.configuration, executable: executable, supervisor: supervisor)
    }
    let rotation = Task.detached {
      repeat {
        LogRotation.rotate(folder: home.logsFolder)
      } while (try? await Task.sleep(for: .seconds(rotationSeconds))) != nil
    }

    await waitForStop()
    supervisor.stop()
    for task in [sync, node, rotation] { task.cancel() }
    await node.value
    await supervisor.waitUntilFinished()
    await closeListener()
    log("stopped")
    unlink(home.pidFile("supervisor"))
  }
}
