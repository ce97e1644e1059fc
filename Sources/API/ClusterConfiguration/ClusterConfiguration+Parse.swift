import KubernetesCore
import YAMLDocument

extension ClusterConfiguration {
  /// Larger than any sensible file; protects from reading a wrong one.
  static let maximumFileBytes = 1 << 20
  static let fileTooLarge = "the file is larger than 1 MiB; expected a cluster configuration"
  static let maximumServers = 9
  static let maximumNodes = 64
  static let maximumHollowNodes = 10_000

  private static let expectedAddress = "HOST:PORT, such as 127.0.0.1:7443"
  /// The keys that describe a single machine, and are invalid in the settings of a cluster of hosts.
  static let localKeys: [String] = [
    "dataFolder", "servers", "endpointAddress", "nodeNetwork", "nodes", "hollowNodes",
  ]

  /// Reads the text of a configuration file. `path` only names it in messages.
  ///
  /// - Throws: `ConfigurationError` with every mistake found.
  public static func parse(yaml: String, path: String) throws -> ClusterConfiguration {
    let configuration: ClusterConfiguration = try ConfigurationReader.read(yaml: yaml, path: path) {
      read($0, path: path, reader: &$1)
    }
    if let folder = configuration.dataFolder, InvisibleCharacters.hasStrayCharacter(inPath: folder)
    {
      let errors = InvisibleCharacters(in: yaml).errors(syntaxErrorLine: nil)
      if !errors.isEmpty { throw ConfigurationError(path: path, problems: errors) }
    }
    return configuration
  }

  private static func read(_ root: YAMLNode?, path: String, reader: inout ConfigurationReader)
    -> ClusterConfiguration?
  {
    guard let root else {
      reader.report(0, "", "the file is empty; expected the keys name, servers, nodes and others")
      return nil
    }
    let keys = ["name"] + localKeys + ClusterSettings.keys.dropFirst()
    guard let top = reader.section(root, path: "", line: 1, allowed: keys) else { return nil }
    let (cluster, settings, ranges) = ClusterSettings.read(
      top, over: ServerSettings(), hasNodeNetwork: true, reader: &reader)
    let folder = reader.text(top, "dataFolder", expected: "a directory", required: false)
    let servers = readServers(top, areReplicas: !settings.etcd.isEnabled, reader: &reader)
    let endpoint = reader.value(top, "endpointAddress", expected: expectedAddress) {
      HostPort($0)
    }
    if let endpoint, let taken = servers.first(where: { $0.apiAddress == endpoint.value }) {
      reader.report(endpoint, "\(endpoint.value) is already the apiAddress of server \(taken.id)")
    } else if let endpoint,
      let taken = servers.first(where: { $0.peerAddress == endpoint.value })
    {
      reader.report(endpoint, "\(endpoint.value) is already the peerAddress of server \(taken.id)")
    }
    let nodes = readNodes(top, ranges: ranges, reader: &reader)
    let hollow = reader.value(
      top, "hollowNodes", expected: "a number from 0 to \(maximumHollowNodes)", required: false,
      isNumeric: true
    ) { text in
      Int(text).flatMap { (0...maximumHollowNodes).contains($0) ? $0 : nil }
    }
    guard let cluster, let endpoint, let nodeNetworks = ranges?.node else { return nil }
    return ClusterConfiguration(
      path: path, cluster: cluster, dataFolder: folder?.value, servers: servers,
      endpointAddress: endpoint.value, nodeNetworks: nodeNetworks, nodes: nodes,
      hollowNodes: hollow?.value ?? 0,
      warnings: reader.warnings.map { $0.text(path: path) })
  }

  private static func readServers(
    _ top: ConfigurationReader.Section, areReplicas: Bool, reader: inout ConfigurationReader
  ) -> [Server] {
    typealias Found = ConfigurationReader.Found
    let expected = "a list of servers, each with id, peerAddress and apiAddress"
    let elements = reader.elements(top, "servers", expected: expected, required: true)
    if let entry = top.entries["servers"], entry.value.sequence != nil {
      if elements.isEmpty || areReplicas && elements.count > maximumServers {
        reader.report(
          entry, "\(elements.count) servers; expected 1 to \(maximumServers) (3 or 5 recommended)")
      } else if areReplicas, elements.count.isMultiple(of: 2) {
        reader.warn(
          entry.line, entry.key,
          "\(elements.count) servers tolerate no more failures than \(elements.count - 1)")
      }
    }
    var servers: [Server] = []
    var ids: [Found<Int>] = []
    var addresses: [Found<HostPort>] = []
    for element in elements {
      guard
        let section = reader.section(
          element.value, path: element.key, line: element.line,
          allowed: ["id", "peerAddress", "apiAddress"])
      else { continue }
      let id = reader.value(section, "id", expected: "a number from 1 to 255", isNumeric: true) {
        text in
        Int(text).flatMap { (1...255).contains($0) ? $0 : nil }
      }
      let peer = reader.value(section, "peerAddress", expected: expectedAddress) { HostPort($0) }
      let api = reader.value(section, "apiAddress", expected: expectedAddress) { HostPort($0) }
      if let id { ids.append(id) }
      addresses += [peer, api].compactMap { $0 }
      if let id, let peer, let api {
        servers.append(
          Server(id: id.value, peerAddress: peer.value, apiAddress: api.value))
      }
    }
    reader.rejectDuplicates(ids, what: "the id")
    reader.rejectDuplicates(addresses, what: "the address")
    return servers
  }
}
