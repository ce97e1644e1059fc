import ClusterConfiguration
import JSONDocument
import KubernetesCore
import YAMLDocument

/// The options with which a host takes over its Node. Pure.
struct PlannedHost: Sendable {
  /// Where the host's files belong on the host.
  static let directory: String = "/etc/taffrail"
  private static let defaultPort: Int = 6443
  private static let externalKey: String = "node-external-ip"

  let node: CoreV1.Node
  let isServer: Bool
  let kubelet: KubeletSettings
  /// `primary` is empty for a Node without an address; its host then detects one.
  private(set) var addresses: HostAddresses
  /// Whether the host probably has a further address that `addresses` lacks.
  private(set) var isMultihomed: Bool
  /// The addresses on which the source opens node ports; nil for all.
  let nodePortRanges: [IPRange]?
  /// Descriptions of the source's names and addresses that Taffrail rejects.
  private(set) var rejected: [String] = []
  /// Whether the options file has `node-external-ip`, even if as `none`.
  private(set) var namesExternalAddresses: Bool = false
  /// Whether the options file replaces the source's cluster address.
  var hasNewAddress: Bool { addresses.primary != sourceAddress }
  /// The labels that the options file sets.
  private(set) var plannedLabels: [String: String] = [:]
  private let sourceAddress: String
  private let labels: [String]
  private let apiPort: Int

  var name: String { node.metadata.name }
  var clusterAddresses: [String] { addresses.cluster.filter { !$0.isEmpty } }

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
    let cluster = families.compactMap { family in own.first { $0.family == family }?.description }
    sourceAddress = cluster.first ?? ""
    let external = source.externalAddresses(of: node)
    self.addresses = HostAddresses(
      primary: cluster.first ?? "", secondary: cluster.dropFirst().first,
      external: external.filter { HostAddresses.isValidExternal($0) && !cluster.contains($0) })
    rejected = external.filter { !HostAddresses.isValidExternal($0) }.map {
      "the external address \($0)"
    }
    isMultihomed = external.isEmpty && source.choosesAddress(on: node.metadata.name)
    nodePortRanges = source.nodePortRanges(of: node)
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
      if HostPort.isHost(name) {
        self.addresses.alternativeNames.append(name)
      } else {
        rejected.append("the certificate name \(name)")
      }
    }
  }

  /// Returns the options file, for `init` on `first` and for `join` on the others.
  func options(first: PlannedHost) -> String {
    var options: JSONValue = [
      "name": .string(name), "kubelet-config": .string("\(Self.directory)/kubelet.yaml"),
    ]
    let lists = [
      "address": clusterAddresses, Self.externalKey: addresses.external,
      "san": addresses.alternativeNames, "node-label": labels,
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
      let server = IPAddress(first.addresses.primary)?.urlHost ?? first.name
      options["url"] = .string("https://\(server):\(apiPort)")
      options["wait"] = "30m"
      if isServer { options["server"] = true }
    }
    return YAMLText.render(options)
  }

  /// Takes the addresses and labels from the host's options file, which the user may have edited.
  mutating func adopt(options text: String) throws {
    // Nodes keep a value as it was written, as `init` and `join` do.
    let entries = try YAMLReader.readNodes(text, isStrict: false).root?.mapping ?? []
    func values(_ key: String) -> [String] {
      guard let value = entries.first(where: { $0.key.text == key })?.value else { return [] }
      if let pairs = value.mapping {
        return pairs.map { "\($0.key.text ?? "")=\($0.value.text ?? "")" }
      }
      return (value.sequence ?? [value]).filter { !$0.isNull }.compactMap(\.text)
    }
    func addressList(_ key: String) -> [String] {
      values(key).flatMap { $0.split(whereSeparator: ", ".contains) }
        .map { IPAddress(strict: String($0))?.description ?? String($0) }
    }
    plannedLabels = Dictionary(try values("node-label").map(NodeRegistration.label(parsing:))) {
      $1
    }
    let cluster = addressList("address")
    if let invalid = cluster.first(where: { IPAddress(strict: $0) == nil }) {
      throw ImportError("\(invalid) in address is not an IP address")
    }
    if let primary = cluster.first {
      (addresses.primary, addresses.secondary) = (primary, cluster.dropFirst().first)
    }
    let isEmptyList = entries.contains {
      $0.key.text == Self.externalKey && $0.value.sequence?.isEmpty == true
    }
    let given = isEmptyList ? ["none"] : addressList(Self.externalKey)
    namesExternalAddresses = !given.isEmpty
    addresses.external = given == ["none"] ? [] : given
    if let invalid = addresses.external.first(where: { !HostAddresses.isValidExternal($0) }) {
      throw ImportError("\(invalid) in \(Self.externalKey) is not a routable IP address")
    }
    if !given.isEmpty { isMultihomed = false }
  }

  /// Returns the names of the host's token files. A worker never has the servers' token.
  func tokens(first: PlannedHost) -> [String] {
    name == first.name ? ["token", "worker-token"] : isServer ? ["token"] : ["worker-token"]
  }
}
