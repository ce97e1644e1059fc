import ChildProcesses
import ClusterConfiguration
import ComponentHealth
import Foundation
import KubernetesCore

/// A part of `taffrail run` that can fail in the background.
public enum HostComponent: String, Sendable {
  /// The host is a copy, is stale or has lost its address, or the cluster has disowned it.
  case identity = "Identity"
  case images = "Images"
  /// The setup of the node, before its kubelet starts.
  case node = "Node"
  case processes = "Processes"
  /// Changed settings that await a restart.
  case settings = "Settings"
  /// The requests for the server list, the settings and certificates.
  case sync = "Sync"
}

/// The health of a host's service. The kubelet, or else the server, reports it to the cluster.
public typealias HostHealth = HealthMonitor<HostComponent>

extension HostHealth {
  /// Keeps `hostHealthFile` current until the task is cancelled, and then removes it.
  func publish(in home: TaffrailHome) async {
    defer { unlink(home.hostHealthFile) }
    repeat {
      let values = values()
      if values.isEmpty {
        unlink(home.hostHealthFile)
      } else if values.map(\.failure) != [HealthValue](file: home.hostHealthFile).map(\.failure) {
        try? AtomicFile.write(values.json.text, to: home.hostHealthFile, mode: 0o600)
      }
    } while await Tick.next(.seconds(1))
  }
}

/// The failures that `taffrail status` shows about the host on which it runs.
public struct HostNotes: Sendable {
  /// Each has a cause and a remedy.
  public let messages: [String]
  /// Whether the host runs nothing, because it is a copy, disowned or stale.
  public let isHeld: Bool
  /// The host's name, if it has no server.
  public let worker: String?
  /// The command that gives the host its new address; nil unless it has lost one.
  public let addressCommand: String?

  /// Returns nil on a machine without a host.
  public init?(home: TaffrailHome) {
    guard let configured = try? ConfiguredHost(home: home) else { return nil }
    let hold = HostStanding(of: configured.host, home: home).failure(of: configured)
    worker = configured.host.serverID == nil ? configured.host.name : nil
    isHeld = hold != nil
    let change = isHeld ? nil : configured.addressChange
    addressCommand = change?.command
    // The service's own failures follow from these.
    if let failure = hold ?? change?.failure {
      messages = [failure.message]
    } else if home.supervisor == nil {
      messages = ["its service is not running; start it with `systemctl start taffrail`"]
    } else {
      messages = [HealthValue](file: home.hostHealthFile).map(\.failure.message)
    }
  }
}
