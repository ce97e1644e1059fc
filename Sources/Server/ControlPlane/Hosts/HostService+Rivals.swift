import ChildProcesses
import ClusterConfiguration
import ComponentHealth
import HostEnrollment
import KubernetesClient
import KubernetesCore

extension HostService {
  private static let rivalInterval: Duration = .seconds(5)

  /// While this server leads, looks for a rival cluster at the addresses of silent and former
  /// members. Runs until the task is cancelled.
  func reportRivals() async {
    var tracker = RivalTracker()
    // A restore starts a new directory, but keeps the hosts' records. Any former member is in them
    // from the start, so they are read once.
    var recorded: [ClusterView.Server]? = identity.epoch == 0 ? [] : nil
    while await Tick.next(Self.rivalInterval) {
      var absent: [HostPort: ClusterView.Server] = [:]
      if let members = try? await members(), members.isLeader {
        if recorded == nil { recorded = try? await objects().records().compactMap(\.host.server) }
        let listed = directory.servers
        for server in (recorded ?? []) + listed { absent[server.apiAddress] = server }
        for server in listed where members.responsive.contains(server.id) {
          absent[server.apiAddress] = nil
        }
      }
      let sightings = await sightings(of: Array(absent.values))
      health.set(
        tracker.observe(sightings, own: identity), of: .servers, source: "rival", timing: .immediate
      )
    }
  }

  private func sightings(of servers: [ClusterView.Server]) async -> [RivalTracker.Sighting] {
    guard !servers.isEmpty, let authority = try? AtomicFile.read(home.authorityFile) else {
      return []
    }
    let own = identity
    return await withTaskGroup(of: RivalTracker.Sighting?.self) { group in
      for server in servers {
        group.addTask { await Self.sighting(of: server, authority: authority, own: own) }
      }
      var found: [RivalTracker.Sighting] = []
      for await case let sighting? in group { found.append(sighting) }
      return found
    }
  }

  /// Returns nil unless a server of another cluster responds. Sends no credentials.
  private static func sighting(
    of server: ClusterView.Server, authority: String, own: ClusterIdentity
  ) async -> RivalTracker.Sighting? {
    var options = HTTPSClient.Options(
      userAgent: "taffrail-hosts", maximumConnections: 1, retryBudgetMilliseconds: 0)
    options.handshakeTimeoutSeconds = 10
    // Every API server's certificate has this name.
    guard
      let configuration = try? KubeConfiguration(
        server: "https://\(server.apiAddress)", certificateAuthority: Array(authority.utf8),
        tlsServerName: "kubernetes"),
      let client = try? HTTPSClient(configuration: configuration, options: options)
    else { return nil }
    defer { client.shutDown() }
    guard let body = try? await client.raw(method: "GET", path: Wire.authorityPath).body,
      let cluster = try? Wire.decode(AuthorityResponse.self, from: body).cluster,
      !own.includes(cluster)
    else { return nil }
    let readiness = try? await client.raw(method: "GET", path: "/readyz")
    return RivalTracker.Sighting(
      server: server, cluster: cluster, isReady: readiness?.status == 200)
  }
}
