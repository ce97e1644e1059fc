import ChildProcesses
import ClusterConfiguration
import ComponentHealth
import Foundation
import HostEnrollment
import Supervision
import Synchronization

/// `taffrail run`: runs a host's processes, and restarts them when its configuration changes.
public enum HostRun {
  /// Runs until `waitForStop` returns. Containers keep running unless the host shuts down.
  ///
  /// - Throws: An error that names what keeps the host from starting.
  public static func run(
    home: TaffrailHome, storedView: @escaping StoredViewReader,
    lastWrite: @escaping LastWriteReader,
    log: @escaping @Sendable (String) -> Void,
    waitForStop: @escaping @Sendable () async -> StopReason
  ) async throws {
    let repair = HostRepair(home: home, storedView: storedView, log: log)
    if !HostPause.isRequested(home) { _ = try repair.load() }
    try home.prepare()
    guard let lock = try HostRunner.lock(home) else {
      throw HomeError(
        path: home.path, message: "is in use by another `taffrail run`; stop it first")
    }
    defer { withExtendedLifetime(lock) {} }
    defer { unlink(home.pidFile("supervisor")) }
    OOMProtection.protectCurrentProcess()
    let stop = StopSignal(waitForStop)
    // Holds even if the disk is too full for the marker.
    var isDisowned = false
    while !stop.isSet {
      while HostPause.isRequested(home), !stop.isSet {
        isDisowned = false
        try await Task.sleep(for: .milliseconds(100))
      }
      let session = HostPause.lockSession(home)
      defer { withExtendedLifetime(session) {} }
      // Checked again under the lock, which a command may have just seen free.
      guard !HostPause.isRequested(home), !stop.isSet else { continue }
      let configured = try repair.load()
      let machine = Machine.current
      let standing =
        exchange(&isDisowned, with: false)
        ? .disowned : HostStanding(of: configured.host, home: home, on: machine)
      let health = HostHealth()
      let publisher = Task.detached { await health.publish(in: home) }
      var end: SessionEnd = .restart
      if standing == .enrolled {
        // A machine that has lost its address is still known by its recorded device.
        if machine.hasAddress(configured.host.address) {
          try? MachineRecord(of: machine, host: configured.host).write(in: home)
        }
        end = try await HostSession(
          configured: configured, lastWrite: lastWrite, health: health, log: log
        ).run(until: stop)
      } else {
        await HostHold(configured: configured, standing: standing, health: health, log: log)
          .run(until: stop)
      }
      publisher.cancel()
      await publisher.value
      switch end {
      case .restart: break
      case .disowned: isDisowned = true
      case .admitted(let response):
        do { try move(configured, to: response, log: log) } catch {
          log("cannot move to the recovered cluster; retrying: \(error)")
          try await Task.sleep(for: .seconds(1))
        }
      }
    }
    log("stopped")
  }

  /// Stores the response of a successor cluster that admitted the host.
  private static func move(
    _ configured: ConfiguredHost, to response: HostResponse, log: (String) -> Void
  ) throws {
    var host = configured.host
    host.serverID = response.serverID
    guard let cluster = response.view.cluster, let id = UInt64(cluster.id, radix: 16),
      !response.view.servers.isEmpty, (host.serverID == nil) == (configured.host.serverID == nil)
    else { throw OperationError("the server's response is incomplete") }
    let retired = try HostDirectory(locking: configured.home)
      .commit(host, view: response.view, clusterID: id)
    log("moved from cluster \(configured.cluster) to its successor \(cluster)")
    for path in retired { log(HostData.retiredNote(path)) }
  }
}

/// Records that the process was asked to stop.
final class StopSignal: Sendable {
  private final class Flag: Sendable {
    let value: Mutex<StopReason?> = Mutex(nil)
  }

  private let flag: Flag
  private let task: Task<Void, Never>

  init(_ wait: @escaping @Sendable () async -> StopReason) {
    let flag = Flag()
    self.flag = flag
    task = Task {
      let reason = await wait()
      flag.value.withLock { $0 = reason }
    }
  }

  /// Nil until the process is asked to stop.
  var reason: StopReason? { flag.value.withLock { $0 } }
  var isSet: Bool { reason != nil }

  func wait() async { await task.value }
}
