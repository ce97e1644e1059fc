import ClusterConfiguration
import ComponentHealth

/// Decides which former members serve a rival cluster: one with this cluster's CA, another ID and
/// a quorum of its own. Pure.
struct RivalTracker: Sendable {
  /// The response of a server whose certificate is verified.
  struct Sighting: Sendable {
    var server: ClusterView.Server
    var cluster: ClusterIdentity
    /// Whether it has a quorum.
    var isReady: Bool
  }

  /// The IDs of the clusters in the latest report.
  private var rivals: Set<String> = []

  /// Returns the report after a round of probes; nil without a rival.
  ///
  /// A server that never had a quorum is no rival, because it rejoins by itself. One that had stays
  /// a rival for as long as it responds, so an election does not end the report.
  mutating func observe(_ sightings: [Sighting], own: ClusterIdentity) -> ComponentFailure? {
    let foreign = sightings.filter { !own.includes($0.cluster) }
    rivals = Set(foreign.filter { $0.isReady || rivals.contains($0.cluster.id) }.map(\.cluster.id))
    let found = foreign.filter { rivals.contains($0.cluster.id) }
    guard !found.isEmpty else { return nil }
    let names = found.map { "\($0.server.name) at \($0.server.apiAddress)" }.sorted()
    let recovered = found.contains { $0.cluster.succeeds(own) } ? "that one" : "this one"
    return ComponentFailure(
      cause: "a rival cluster runs on \(names.joined(separator: ", ")): both accept the same "
        + "credentials, and their writes diverge since \(recovered) was recovered or restored",
      remedy: "choose the cluster to keep, and run `taffrail join --server` with its URL and a "
        + "token on each server of the other, which gives up the other's writes")
  }
}
