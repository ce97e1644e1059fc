import ContainerRuntime
import Glibc
import PodNetwork

/// Why a supervisor stops its processes.
public enum StopReason: Sendable, Hashable {
  /// The service stops or restarts. Pods keep running.
  case service
  /// The host shuts down. Kubelets stop their pods first.
  case hostShutdown

  /// Returns the reason for a stop signal: a shutdown for SIGPWR, or while systemd is stopping.
  public static func of(signal: Int32) async -> StopReason {
    guard signal == SIGTERM, CgroupDriver.isSystemdRunning else {
      return of(signal: signal, systemState: "")
    }
    let state = await CommandRunner.run(Command(["systemctl", "is-system-running"])).output
    return of(signal: signal, systemState: state)
  }

  /// - Parameter systemState: The output of `systemctl is-system-running`.
  static func of(signal: Int32, systemState: String) -> StopReason {
    signal == SIGPWR || systemState.hasPrefix("stopping") ? .hostShutdown : .service
  }
}
