import ClusterReader
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory

extension RecordedCluster {
  /// The resources of a namespace that even a narrow role tends to read.
  private static let samples: [GroupVersionResource] = [
    .serviceAccounts, .configMaps, .services, .deployments, .pods,
  ]

  /// Returns whether a client reaches the recorded cluster, whose address may have changed.
  ///
  /// The UID of `kube-system` decides. If one side lacks it, any object with its recorded UID is
  /// proof, and so is the same address with the same CA.
  ///
  /// - Parameter recorded: Returns the present version of an object in the recording.
  package func isReached(
    by client: HTTPSClient, namespace: String, recorded: (Key) async throws -> JSONValue?
  ) async throws -> Bool {
    func read(_ path: String) async throws -> JSONValue? {
      do { return try await client.read(path: path) } catch let status as APIStatus
        where status.code == 403 || status.code == 404
      {
        return nil
      }
    }
    if let known = try await recorded(Key("namespaces//kube-system")),
      let live = try await read("/api/v1/namespaces/kube-system")
    {
      return known.meta.uid == live.meta.uid
    }
    let namespace = includes(namespace: namespace) ? namespace : namespaces.first ?? namespace
    for resource in Self.samples {
      let path = ResourcePath.path(of: resource, namespace: namespace, query: [("limit", "20")])
      for live in try await read(path)?["items"]?.arrayValue ?? [] {
        let key = Key("\(resource)/\(namespace)/\(live.meta.name)")
        if try await recorded(key)?.meta.uid == live.meta.uid { return true }
      }
    }
    var other = RecordedCluster()
    other.locate(at: client.configuration)
    return other.server == server && other.authority == authority
      && !client.configuration.skipsVerification && client.configuration.usesTLS
  }

  package mutating func locate(at configuration: KubeConfiguration) {
    server = configuration.server
    authority = String(decoding: configuration.certificateAuthority ?? [], as: UTF8.self)
  }
}

extension Recording {
  /// Throws unless `client` reaches the recorded cluster.
  ///
  /// - Parameter namespace: One in which the client may list objects.
  public func requireSource(_ client: HTTPSClient, namespace: String) async throws {
    let isSource = try await cluster.isReached(by: client, namespace: namespace) {
      try await session.lastEvent(of: $0, notAfter: .max)?.object
    }
    // A fork and an import have the UIDs of their source.
    if isSource, try await client.version().isTaffrail == (cluster.foreign == nil) { return }
    throw LogToolError(
      TerminalText.escaped(
        "\(client.configuration.server) is not the cluster that \(files.directory) records "
          + "(\(cluster.server)), so nothing was written; select that one with --kubeconfig or "
          + "--context"))
  }
}
