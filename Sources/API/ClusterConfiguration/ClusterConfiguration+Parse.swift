import KubernetesCore
import Yams

extension ClusterConfiguration {
  /// Larger than any sensible file; protects from reading a wrong one.
  static let maximumFileBytes = 1 << 20
  static let fileTooLarge = "the file is larger than 1 MiB; expected a cluster configuration"
  static let maximumServers = 9
  static let maximumNodes = 64
  static let maximumHollowNodes = 10_000

  private static let expectedAddress = "HOST:PORT, such as 127.0.0.1:7443"
  private static let keys =
    [
      "name", "dataFolder", "servers", "endpointAddress", "podRange", "serviceRange",
      "nodeNetwork", "nodes", "hollowNodes",
    ] + ServerSettings.keys

  /// Reads the text of a configuration file. `path` only names it in messages.
  ///
  /// - Throws: `ConfigurationError` with every mistake found.
  public static func parse(yaml: String, path: String) throws -> ClusterConfiguration {
    try parse(yaml: yaml, path: path, defaults: ServerSettings()) { $0 }
  }

  /// - Parameter complete: Edits the YAML tree, which is nil for an empty file, before it is read.
  static func parse(
    yaml: String, path: String, defaults: ServerSettings, hasNodeNetwork: Bool = true,
    complete: (Yams.Node?) throws -> Yams.Node?
  ) throws -> ClusterConfiguration {
    func failure(_ line: Int, _ message: String) -> ConfigurationError {
      ConfigurationError(path: path, problems: [.init(line: line, key: "", message: message)])
    }
    guard yaml.utf8.count <= maximumFileBytes else {
      throw failure(0, fileTooLarge)
    }
    // An invisible character causes misleading errors, so it is reported in their place.
    func rejectInvisibleCharacters(syntaxErrorLine: Int? = nil) throws {
      let errors = InvisibleCharacters(in: yaml).errors(syntaxErrorLine: syntaxErrorLine)
      if !errors.isEmpty { throw ConfigurationError(path: path, problems: errors) }
    }
    let root: Yams.Node?
    do {
      root = try complete(Yams.compose(yaml: yaml))
    } catch let error as YamlError {
      let (line, message) = describe(error)
      try rejectInvisibleCharacters(syntaxErrorLine: line)
      if yaml.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        .dropFirst(max(0, line - 1)).first?.hasPrefix("```") == true
      {
        throw failure(line, "a Markdown code fence is not YAML; remove the ``` lines")
      }
      throw failure(line, message)
    } catch {
      throw failure(0, "invalid YAML: \(error)")
    }
    guard let root else {
      throw failure(
        0, "the file is empty; expected the keys name, servers, nodes and others")
    }
    var reader = ConfigurationReader()
    let configuration = read(
      root, path: path, defaults: defaults, hasNodeNetwork: hasNodeNetwork, reader: &reader)
    guard reader.problems.isEmpty, let configuration else {
      try rejectInvisibleCharacters()
      let problems = reader.problems.enumerated().sorted {
        ($0.element.line, $0.offset) < ($1.element.line, $1.offset)
      }
      throw ConfigurationError(path: path, problems: problems.map(\.element))
    }
    if let folder = configuration.dataFolder, InvisibleCharacters.hasStrayCharacter(inPath: folder) {
      try rejectInvisibleCharacters()
    }
    return configuration
  }

  private static func read(
    _ root: Yams.Node, path: String, defaults: ServerSettings, hasNodeNetwork: Bool,
    reader: inout ConfigurationReader
  ) -> ClusterConfiguration? {
    guard let top = reader.section(root, path: "", line: 1, allowed: keys) else { return nil }
    let nameForm = "a name of lower-case letters, digits and -, at most 63 characters"
    let name = reader.value(top, "name", expected: nameForm) {
      DNSLabel.isValid($0) ? $0 : nil
    }
    let folder = reader.text(top, "dataFolder", expected: "a directory", required: false)
    var settings = defaults
    settings.read(top, reader: &reader)
    for (key, message) in settings.conflicts {
      reader.report(top.entries[String(key.prefix { $0 != "." })]?.line ?? top.line, key, message)
    }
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
    let ranges = readRanges(top, hasNodeNetwork: hasNodeNetwork, reader: &reader)
    let nodes = readNodes(top, ranges: ranges, reader: &reader)
    let hollow = reader.value(
      top, "hollowNodes", expected: "a number from 0 to \(maximumHollowNodes)", required: false
    ) { text in
      Int(text).flatMap { (0...maximumHollowNodes).contains($0) ? $0 : nil }
    }
    guard let name, let endpoint, let ranges else { return nil }
    return ClusterConfiguration(
      path: path, name: name.value, dataFolder: folder?.value, servers: servers,
      endpointAddress: endpoint.value, podRanges: ranges.pod, serviceRanges: ranges.service,
      nodeNetworks: ranges.node, settings: settings, nodes: nodes,
      hollowNodes: hollow?.value ?? 0,
      warnings: reader.warnings.map { $0.text(path: path) })
  }

  private static func readServers(
    _ top: ConfigurationReader.Section, areReplicas: Bool, reader: inout ConfigurationReader
  ) -> [Server] {
    typealias Found = ConfigurationReader.Found
    let expected = "a list of servers, each with id, peerAddress and apiAddress"
    let elements = reader.elements(top, "servers", expected: expected, required: true)
    if let entry = top.entries["servers"], case .sequence = entry.value {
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
      let id = reader.value(section, "id", expected: "a number from 1 to 255") { text in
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

  private static func describe(_ error: YamlError) -> (line: Int, message: String) {
    switch error {
    case .scanner(_, let problem, let mark, _), .parser(_, let problem, let mark, _),
      .composer(_, let problem, let mark, _):
      return (mark.line, "invalid YAML: \(problem)")
    case .duplicatedKeysInMapping(let duplicates, let context):
      return (
        context.mark.line,
        "duplicate key \(duplicates.joined(separator: ", ")); keep only one"
      )
    case .reader(let problem, _, _, _):
      return (0, "invalid YAML: \(problem)")
    default:
      return (0, "invalid YAML: \(error)")
    }
  }
}
