import ClusterReader
import JSONDocument
import KubernetesClient
import KubernetesCore

extension ImportedCluster.Options {
  private static let parallelRequests: Int = 16
  private static let downloadTimeout: Duration = .seconds(15)

  /// Reads what the source serves besides its objects. The report names what is missing.
  public mutating func download(for cluster: ListedCluster, from client: HTTPSClient) async {
    let discovery = try? await client.document(at: "/.well-known/openid-configuration").get()
    issuer = discovery?["issuer"]?.stringValue
    let chartPaths = (cluster[.helmCharts]?.objects ?? []).compactMap { HelmChart($0).staticPath }
    charts = await Self.bodies(at: chartPaths, from: client)
    let nodes = (cluster[.nodes]?.objects ?? []).filter { CoreV1.Node($0).isReady }.map(\.meta.name)
    let paths = nodes.map { "/api/v1/nodes/\($0)/proxy/configz" }
    let responses = await Self.bodies(at: paths, from: client)
    for (node, path) in zip(nodes, paths) {
      kubelets[node] = responses[path].flatMap { try? JSONValue(parsing: $0) }?["kubeletconfig"]
    }
  }

  /// Returns the successful responses that arrive in time, by path.
  private static func bodies(at paths: [String], from client: HTTPSClient) async -> [String:
    [UInt8]]
  {
    await withTaskGroup(of: (path: String, body: [UInt8]?)?.self) { group in
      group.addTask {
        try? await Task.sleep(for: downloadTimeout)
        return nil
      }
      var (bodies, waiting, running) = ([String: [UInt8]](), paths[...], 0)
      while true {
        while running < parallelRequests, let path = waiting.popFirst() {
          running += 1
          group.addTask {
            let response = try? await client.raw(method: "GET", path: path)
            return (path, response?.status == 200 ? response?.body : nil)
          }
        }
        guard running > 0, case let result?? = await group.next() else { break }
        running -= 1
        bodies[result.path] = result.body
      }
      group.cancelAll()
      return bodies
    }
  }
}
