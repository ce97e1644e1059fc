import ClusterConfiguration
import JSONDocument
import KubernetesCore
import YAMLDocument

/// The options with which a host takes over its Node. Pure.
struct PlannedHost: Sendable {
  /// Where the host's files belong on the host.
  static let directory: String = "/etc/taffrail"
  private static let defaultPort: Int = 6443

  let node: CoreV1.Node
  let isServer: Bool
  let kubelet: KubeletSettings
  let addresses: [IPAddress]
  /// The further names in a server's certificate.
  private(set) var alternativeNames: [String] = []
  /// The source's names that no certificate of Taffrail can have.
  private(set) var rejectedNames: [String] = []
  private let labels: [String]
  private let apiPort: Int

  var name: String { node.metadata.name }

  /// Returns all hosts. The first one is a server, and runs `init`.
  static func all(
    _ objects: ObjectSet, source: SourceConfiguration, families: [IPFamily],
    live: [String: JSONValue]
  ) throws -> [PlannedHost] {
    func isServer(_ node: CoreV1.Node) -> Bool {
      source.k3sServers.contains(node.metadata.name)
        || ["control-plane", "master", "etcd"].contains {
          node.metadata.label("node-role.kubernetes.io/\($0)") != nil
        }
    }
    // The oldest server stays the first when hosts are added between two imports.
    func rank(_ node: CoreV1.Node) -> (Int, Int, String, String) {
      (isServer(node) ? 0 : 1, node.isReady ? 0 : 1, node.metadata.creationText, node.metadata.name)
    }
    return try objects[.nodes].map { CoreV1.Node($0) }.sorted { rank($0) < rank($1) }.enumerated()
      .map { index, node in
        try PlannedHost(
          node, isServer: index == 0 || isServer(node), source: source, families: families,
          live: live[node.metadata.name])
      }
  }

  private init(
    _ node: CoreV1.Node, isServer: Bool, source: SourceConfiguration, families: [IPFamily],
    live: JSONValue?
  ) throws {
    // The name becomes that of a directory.
    guard NameRules.dns1123Subdomain(node.metadata.name).isEmpty else {
      throw ImportError(
        "the Node \(node.metadata.name) has an invalid name; delete it in the source")
    }
    (self.node, self.isServer) = (node, isServer)
    kubelet = try KubeletSettings(node, source: source, live: live)
    func addresses(_ type: String) -> [String] {
      node.status.addresses.filter { $0.type == type }.map(\.address)
    }
    let own = (addresses("InternalIP") + addresses("ExternalIP")).compactMap { IPAddress($0) }
    self.addresses = families.compactMap { family in own.first { $0.family == family } }
    let flags = source.nodeFlags[node.metadata.name] ?? []
    // A label that was changed since the Node registered keeps its present value.
    labels = flags.items(of: "node-label").filter { text in
      (try? NodeRegistration.label(parsing: text)).map { node.metadata.label($0.key) == $0.value }
        ?? false
    }
    apiPort =
      (source["https-listen-port"] ?? source["secure-port"]).flatMap { Int($0.value) }
      ?? Self.defaultPort
    guard isServer else { return }
    // k3s's servers share one certificate.
    let names =
      source.nodeFlags.values.flatMap { $0.items(of: "tls-san") } + source.certificateNames
      + addresses("ExternalIP")
    for name in Set(names.map { IPAddress($0)?.description ?? $0 }).sorted() {
      if HostPort.isHost(name) { alternativeNames.append(name) } else { rejectedNames.append(name) }
    }
  }

  /// Returns the options file, for `init` on `first` and for `join` on the others.
  func options(first: PlannedHost) -> String {
    var options: JSONValue = [
      "name": .string(name), "kubelet-config": .string("\(Self.directory)/kubelet.yaml"),
    ]
    let lists = [
      "address": addresses.map(\.description), "san": alternativeNames, "node-label": labels,
    ]
    for (key, values) in lists where !values.isEmpty {
      options[key] = .array(values.map(JSONValue.string))
    }
    for token in tokens(first: first) {
      options["\(token)-file"] = .string("\(Self.directory)/\(token)")
    }
    if isServer, apiPort != Self.defaultPort { options["api-port"] = JSONValue(apiPort) }
    if name == first.name {
      options["token-ttl"] = "7d"
    } else {
      options["url"] = .string("https://\(first.addresses.first?.urlHost ?? first.name):\(apiPort)")
      options["wait"] = "30m"
      if isServer { options["server"] = true }
    }
    return String(decoding: YAMLWriter.bytes(of: options), as: UTF8.self)
  }

  /// Returns the names of the host's token files. A worker never has the servers' token.
  func tokens(first: PlannedHost) -> [String] {
    name == first.name ? ["token", "worker-token"] : isServer ? ["token"] : ["worker-token"]
  }
}
