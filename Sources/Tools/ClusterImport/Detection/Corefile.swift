import ClusterConfiguration
import KubernetesCore

/// A CoreDNS configuration, as Taffrail's DNS settings and the lines that have no counterpart.
struct Corefile {
  /// The plugins of k3s's and kubeadm's configurations that do not change a response.
  private static let neutralPlugins: Set<String> = [
    "bind", "cache", "errors", "health", "import", "loadbalance", "log", "loop", "prometheus",
    "ready", "reload",
  ]

  private(set) var domain: String?
  /// Entries of `dns.upstreams`, `dns.stubDomains` and `dns.hosts`, in the form of `--set`.
  private(set) var upstreams: [String] = []
  private(set) var stubDomains: [String] = []
  private(set) var hosts: [String] = []
  private(set) var unconverted: [String] = []
  /// The lines that users have added to `NodeHosts`, one per name. They are in `hosts` too.
  private(set) var addedHosts: [String] = []
  /// The names that k3s has put there.
  private(set) var nodeNames: Set<String> = []
  private var servesNodeHosts: Bool = false

  /// - Parameters:
  ///   - imports: The files of k3s's ConfigMap `coredns-custom`.
  ///   - nodeHosts: The hosts file in which k3s lists `nodes`, and keeps all other lines.
  init(
    _ text: String, imports: [String: String] = [:], nodeHosts: String = "",
    nodes: [CoreV1.Node] = []
  ) {
    read(text)
    for (name, text) in imports.sorted(by: { $0.key < $1.key }) {
      if name.hasSuffix(".server") { read(text) }
      if name.hasSuffix(".override") { read(". {\n\(text)\n}") }
    }
    if servesNodeHosts { read(nodeHosts: nodeHosts, nodes: nodes) }
  }

  private mutating func read(nodeHosts text: String, nodes: [CoreV1.Node]) {
    let hostnames = nodes.flatMap(\.status.addresses).filter { $0.type == "Hostname" }.map(
      \.address)
    let own = Set(nodes.map(\.metadata.name) + hostnames)
    for line in text.split(whereSeparator: \.isNewline) {
      let words = line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace).map(String.init)
      for name in words.dropFirst() {
        let entry = "\(name)=\(words[0])"
        if own.contains(name) {
          nodeNames.insert(name)
        } else if DNSSettings.hosts(parsing: entry) == nil {
          unconverted.append("NodeHosts: \(words[0]) \(name)")
        } else {
          hosts.append(entry)
          addedHosts.append("\(words[0]) \(name)")
        }
      }
    }
  }

  private mutating func read(_ text: String) {
    var (depth, zones, plugin) = (0, [String](), "")
    for line in text.split(whereSeparator: \.isNewline) {
      let tokens = line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace).map(String.init)
      let words = tokens.filter { $0 != "{" && $0 != "}" }
      defer { depth = max(0, depth + tokens.count { $0 == "{" } - tokens.count { $0 == "}" }) }
      guard let first = words.first else { continue }
      if depth == 0, first != "import" {
        zones = words.map { String($0.prefix { $0 != ":" }) }
        // A block on one line.
        if tokens.contains("}") { unconverted.append(tokens.joined(separator: " ")) }
      } else if depth == 1 {
        plugin = first
        if !convert(words, zones: zones) { unconverted.append(words.joined(separator: " ")) }
      } else if depth == 2, plugin == "hosts", IPAddress(first) != nil {
        hosts += words.dropFirst().map { "\($0)=\(first)" }
      }
    }
  }

  /// Returns false for a directive that Taffrail cannot reproduce.
  private mutating func convert(_ words: [String], zones: [String]) -> Bool {
    let arguments = Array(words.dropFirst())
    switch words[0] {
    case "kubernetes":
      let zone = arguments.first { !$0.contains(".arpa") }
      domain = domain ?? zone.map { $0.hasSuffix(".") ? String($0.dropLast()) : $0 }
      return true
    case "hosts":
      guard arguments.first == "/etc/coredns/NodeHosts" else { return arguments.isEmpty }
      servesNodeHosts = true
      return true
    case "forward":
      let resolvers = Array(arguments.dropFirst())
      if resolvers == ["/etc/resolv.conf"] { return true }
      guard let from = arguments.first,
        DNSSettings.resolvers(parsing: resolvers.joined(separator: ","))?.isEmpty == false
      else { return false }
      for zone in from == "." ? zones : [from] {
        if zone == "." {
          upstreams += resolvers
        } else {
          stubDomains += resolvers.map { "\(zone)=\($0)" }
        }
      }
      return true
    default: return Self.neutralPlugins.contains(words[0])
    }
  }
}
