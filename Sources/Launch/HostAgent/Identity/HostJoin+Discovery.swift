import ClusterConfiguration
import HostEnrollment
import Supervision

extension HostJoin {
  /// Returns a server whose CA matches the token or, without one, the host's own CA.
  ///
  /// The command that `status` prints names one server, which may be down or have moved too. So
  /// without a token, the host's other servers stand in for one that it knows.
  func discover(at server: HostPort) async throws -> (HostPort, AuthorityResponse) {
    var candidates = [server]
    var trusted = token
    if token == nil, let own = try? ConfiguredHost(home: home),
      own.host.serverID == nil
        || ClusterPKI.sharedFiles.allSatisfy({ SpareFiles(home: home).isIntact("pki/\($0)") })
    {
      trusted = JoinToken.pin(ofAuthority: own.authority).map { JoinToken(pin: $0) }
      if own.otherServers.contains(server) {
        candidates += own.otherServers.filter { $0 != server }
      }
    }
    guard let trusted else { throw tokenRequired(because: "this host has lost files") }
    while true {
      let next = candidates.removeFirst()
      do {
        return try await progress.step("Verifying the CA of https://\(next)") {
          (
            next,
            try await AuthorityDiscovery(server: next, token: trusted, isOwnPin: token == nil).run(
              waitSeconds: waitSeconds)
          )
        }
      } catch let error as OperationError where !candidates.isEmpty {
        progress.note("warning: \(error)")
      }
    }
  }

  func tokenRequired(because reason: String) -> EnrollmentError {
    .tokenRequired(isServer: isServer, because: reason)
  }
}

extension AuthorityResponse {
  /// Whether the server accepts a join without a token, and finds a peer at its source address.
  /// Both came in the same release as external addresses.
  var followsMovedHosts: Bool { acceptsExternalAddresses == true }
}
