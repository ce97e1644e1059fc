import ClusterConfiguration
import ContainerRuntime
import Foundation
import Logging
import PodNetwork
import ServiceProxy

/// Removes the rules, devices and files that node services left before they were disabled.
struct DisabledServices: Sendable {
  var configuration: KubeletConfiguration
  var logger: Logger

  /// Logs failures, which do not keep the node from starting.
  func removeLeftovers() async {
    let disabled = configuration.disabledServices
    guard let settings = configuration.network else { return }
    if disabled.contains(.network) {
      for failure in await OverlayHost(settingsPath: settings.kernelSettingsFile).removeNetwork() {
        warn("pod network", failure)
      }
      unlink("\(settings.cniDirectory)/\(ExternalRuntime.networkFileName)")
      try? FileManager.default.removeItem(
        atPath: "\(settings.ipamDirectory)/\(settings.cniNetwork)")
    }
    let tables: [(NodeServiceName, ProxyTable)] = [
      (.serviceProxy, .services), (.networkPolicy, .policies), (.network, .hostPorts),
    ]
    for (name, table) in tables where disabled.contains(name) {
      await remove("rules of \(name.rawValue)") { try await table.remove() }
    }
    if !disabled.contains(.network) || disabled.contains(.dns) {
      await remove("DNS rules") {
        try await CommandRunner.check(DNSGuard(address: settings.addresses.primary).removal)
      }
    }
  }

  private func remove(_ subject: String, _ body: () async throws -> Void) async {
    do { try await body() } catch { warn(subject, "\(error)") }
  }

  private func warn(_ subject: String, _ cause: String) {
    logger.warning("cannot remove the unused \(subject); restart the service to retry: \(cause)")
  }
}
