import ChildProcesses
import ClusterConfiguration
import Foundation
import HostEnrollment
import KubernetesClient
import Supervision

/// Supervises a host's processes and serves its local API proxy, for one configuration.
struct HostSession: Sendable {
  private static let rotationSeconds: Int = 5
  private static let importWaitMilliseconds: Int = 5_000
  private static let pausePollMilliseconds: Int = 250

  let configured: ConfiguredHost
  let log: @Sendable (String) -> Void

  /// Runs until `stop`, until a command asks for a pause, or until a successor cluster admits the
  /// host. All processes have ended when it returns.
  ///
  /// - Returns: The successor's response, if that ended the session.
  func run(until stop: StopSignal) async throws -> HostResponse? {
    let (host, home) = (configured.host, configured.home)
    if let error = Preflight.missingPrerequisites(host) { throw OperationError(error) }
    if host.serverID == nil {
      // Picks up an edited proxy port. Missing files are replaced by the first sync.
      try? NodeCredentials(host: host, home: home)
        .writeKubeconfig(cluster: configured.configuration.name)
    }
    let observations = ServerObservations()
    let proxy = EndpointProxy(
      backends: configured.configuration.servers.map(\.apiAddress),
      preferred: host.server?.apiAddress, inspection: observations.inspection(for: configured),
      log: log)
    let closeListener = try await listen(proxy)
    writePidFile()
    log("starting \(host.name) at \(host.address); process logs are in \(home.logsFolder)")
    if !Machine.current.hasAddress(host.address) {
      log(
        "this machine does not have the address \(host.address); if it changed, repeat `taffrail "
          + "\(configured.isOnlyServer ? "init" : "join")` with --address")
    }

    let executable = Supervisor.ownExecutable()
    let supervisor = Supervisor(home: home, log: log)
    if let server = configured.serverProcess(executable: executable) { supervisor.add(server) }
    let node = Task {
      await HostNode(host: host, home: home).start(
        configuration: configured.configuration, executable: executable, supervisor: supervisor)
    }
    let (ends, end) = AsyncStream.makeStream(
      of: HostResponse?.self, bufferingPolicy: .bufferingOldest(1))
    let sync = Task {
      _ = end.yield(
        await HostSync(configured, proxy: proxy, observations: observations, log: log).run())
    }
    let tasks: [Task<Void, Never>] = [
      node, sync,
      Task {
        await stop.wait()
        end.yield(nil)
      },
      Task {
        while !HostPause.isRequested(home) {
          guard (try? await Task.sleep(for: .milliseconds(Self.pausePollMilliseconds))) != nil
          else { return }
        }
        log("pausing while a command changes the host")
        end.yield(nil)
      },
      Task.detached {
        repeat {
          LogRotation.rotate(folder: home.logsFolder)
          writePidFile()
        } while (try? await Task.sleep(for: .seconds(Self.rotationSeconds))) != nil
      },
    ]

    let response = await ends.first { _ in true } ?? nil
    for task in tasks { task.cancel() }
    // An image import hangs if containerd stops under it, so it gets time to finish first.
    await node.ended(withinMilliseconds: Self.importWaitMilliseconds)
    supervisor.stop()
    await supervisor.waitUntilFinished()
    await closeListener()
    proxy.closeConnections()
    return response
  }

  /// - Returns: The function that closes the listener.
  private func listen(_ proxy: EndpointProxy) async throws -> @Sendable () async -> Void {
    let address = configured.host.proxyAddress
    do {
      let listener = try await proxy.listen(on: address)
      return { try? await listener.close() }
    } catch {
      let cause = PortCheck.holder(of: address).map { "it is in use by \($0)" }
      throw OperationError(
        "the API proxy cannot listen on \(address): \(cause ?? "\(error)"); free the port, or "
          + "change ports.proxy in \(configured.home.hostFile)")
    }
  }

  /// Retried periodically, because a full disk must not keep the host from starting.
  private func writePidFile() {
    guard let own = ProcessIdentity.running(pid: getpid()), configured.home.supervisor != own else {
      return
    }
    try? AtomicFile.write(own.text, to: configured.home.pidFile("supervisor"), mode: 0o644)
  }
}
