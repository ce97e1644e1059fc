import ChildProcesses
import ClusterConfiguration
import HostEnrollment
import Supervision

/// A host that has completed `init` or `join`, as its files describe it.
struct ConfiguredHost: Sendable {
  let configuration: HostFiles
  /// The CA certificate, in PEM.
  let authority: String
  let secret: String
  private let clusterID: UInt64

  /// - Throws: `HomeError` if the host is not configured or a file is missing or invalid.
  init(home: TaffrailHome) throws {
    func read(_ path: String) throws -> String {
      guard let text = try AtomicFile.read(path) else {
        throw HomeError(
          path: path, message: "is missing; restart the service, which repairs it or says how")
      }
      return text
    }
    configuration = try HostFiles(home: home)
    authority = try read(home.authorityFile)
    secret = try read(home.hostSecretFile)
    clusterID = try home.clusterIdentifier()
  }

  var home: TaffrailHome { configuration.home }
  var host: HostConfiguration { configuration.host }
  var view: ClusterView { configuration.view }

  /// The cluster that this host belongs to.
  var cluster: ClusterIdentity {
    // A server on etcd corrects the file when it starts.
    let isMutable = host.serverID != nil && configuration.settings.etcd.isEnabled
    let own = ClusterIdentity(id: (isMutable ? try? home.clusterIdentifier() : nil) ?? clusterID)
    return view.cluster.flatMap { $0.id == own.id ? $0 : nil } ?? own
  }

  var isOnlyServer: Bool { host.serverID != nil && configuration.servers.count == 1 }

  /// The name of the supervised server process; nil on a worker.
  var serverProcessName: String? { host.serverID.map { "server-\($0)" } }

  /// Returns a client that tries the host's own server first, and the others in random order.
  func client() -> EnrollmentClient {
    let own = host.server.map { [$0.apiAddress] } ?? []
    let others = view.servers.map(\.apiAddress).filter { !own.contains($0) }
    return EnrollmentClient(servers: own + others.shuffled(), authority: authority)
  }

  func request(_ action: HostRequest.Action, keys: NodePublicKeys? = nil) -> HostRequest {
    var request = HostRequest(action, name: host.name, secret: secret, keys: keys)
    (request.cluster, request.serverID) = (cluster, host.serverID)
    request.attest(view)
    if action == .rejoin { request.host = host }
    return request
  }
}

extension TaffrailHome {
  static let rivalFileName: String = "rival.json"

  /// The successor beside which the host's own cluster has had a quorum.
  var rivalFile: String { "\(path)/\(Self.rivalFileName)" }

  /// The `taffrail run` process of this host, if it is running.
  var supervisor: ProcessIdentity? { ProcessIdentity.running(pidFile: pidFile("supervisor")) }
}
