import ClusterConfiguration
import HostEnrollment

extension HostConfiguration {
  /// Throws if the host has external addresses, and a reachable server would deny its Node for them.
  func requireExternalAddressSupport(of servers: [HostPort], authority: String) async throws {
    guard !addresses.external.isEmpty else { return }
    let client = EnrollmentClient(servers: servers, authority: authority, timeoutSeconds: 3)
    for server in servers {
      guard let response = try? await client.authority(of: server),
        response.acceptsExternalAddresses != true
      else { continue }
      throw EnrollmentError(
        409,
        "the server at \(server) runs a release without --node-external-ip; upgrade all servers "
          + "first, or omit the option"
      )
    }
  }
}

extension HostFiles {
  /// A warning if the host's external addresses will not stay in its Node.
  var externalAddressWarning: String? {
    guard cluster.settings.network.externalCloudProvider, host.runsNode,
      !host.addresses.external.isEmpty
    else { return nil }
    return
      "warning: the cloud controller manager replaces the Node's addresses, also those of --node-external-ip"
  }
}
