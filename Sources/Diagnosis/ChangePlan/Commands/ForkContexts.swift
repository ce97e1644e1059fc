import CommandSandbox
import Foundation
import JSONDocument
import KubernetesClient

/// The user's contexts for the forked cluster, which a command finds in the fork's kubeconfig.
///
/// Contexts of other clusters are left out, so that a change meant for them is not planned here.
public struct ForkContexts: Sendable {
  private static let forkName: String = "taffrail-fork"

  /// The user's kubeconfig files.
  private(set) var paths: [String] = []
  private var namespaces: [String: String] = [:]
  private var current: String = ForkContexts.forkName

  public init() {}

  /// - Parameters:
  ///   - context: The context that selects `cluster`, if it is not the current one.
  ///   - namespace: Replaces the namespace of every context.
  public init(
    of cluster: KubeConfiguration, context: String?, namespace: String?,
    environment: [String: String]
  ) {
    let files = KubeconfigFiles(
      (cluster.selection?.paths ?? []) + KubeconfigFiles.defaultPaths(environment: environment))
    paths = files.paths
    for name in files.contextNames {
      guard let other = try? KubeConfiguration.load(paths: paths, context: name),
        other.server == cluster.server
      else { continue }
      namespaces[name] = namespace ?? other.namespace
    }
    if let name = context ?? files.currentContext, namespaces[name] != nil { current = name }
  }

  public var names: Set<String> { Set(namespaces.keys) }

  /// Returns a kubeconfig in which every context leads to the fork, at `port` of 127.0.0.1.
  func kubeconfig(for fork: KubeConfiguration, port: Int) -> JSONValue {
    func encoded(_ pem: [UInt8]?) -> JSONValue { .string(Data(pem ?? []).base64EncodedString()) }
    let name = JSONValue.string(Self.forkName)
    let cluster: JSONValue = [
      "server": .string("https://127.0.0.1:\(port)"),
      "certificate-authority-data": encoded(fork.certificateAuthority),
    ]
    let user: JSONValue =
      fork.token.map { ["token": .string($0)] } ?? [
        "client-certificate-data": encoded(fork.clientCertificate),
        "client-key-data": encoded(fork.clientKey),
      ]
    let all = namespaces.merging([current: fork.namespace]) { $1 }.sorted { $0.key < $1.key }
    let contexts = all.map { context, namespace -> JSONValue in
      let entry: JSONValue = ["cluster": name, "user": name, "namespace": .string(namespace)]
      return ["name": .string(context), "context": entry]
    }
    return [
      "apiVersion": "v1", "kind": "Config", "current-context": .string(current),
      "clusters": [["name": name, "cluster": cluster]], "users": [["name": name, "user": user]],
      "contexts": .array(contexts),
    ]
  }
}
