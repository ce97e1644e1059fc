import ArgumentParser
import ClusterConfiguration
import KubernetesCore

/// The common options of `init` and `join`.
public struct HostArguments: ParsableArguments, Sendable {
  @Option(
    help: ArgumentHelp(
      """
      Address at which the other hosts reach this one; in a dual-stack cluster, one per IP family \
      (default: that of the default route).
      """, valueName: "ip[,ip]"))
  var address: String?
  @Option(
    help: ArgumentHelp(
      """
      Public, translated or floating address at which clients reach this host's load balancers and \
      API server. Repeatable; none removes all.
      """, valueName: "ip[,ip]"))
  var nodeExternalIp: [String] = []
  @Option(help: "Name of this host and its node (default: the hostname).")
  var name: String?
  @Option(
    help: ArgumentHelp(
      "Additional DNS name or IP address at which this server serves the API. Repeatable.",
      valueName: "name"))
  public var san: [String] = []
  @Flag(help: "Do not run pods on this host.")
  public var noNode: Bool = false
  @Flag(help: "Only write the configuration; start the host with `taffrail run`.")
  var noStart: Bool = false
  /// `OptionsFile` reads it before the command is parsed.
  @Option(
    help: ArgumentHelp(
      "YAML file whose keys are the flags of init and join, and url. The command line wins.",
      valueName: "file"))
  public var optionsFile: String?

  public init() {}

  /// Returns `base` with the options, except for `address`. The caller validates the result.
  func applied(to base: HostConfiguration, resolve: (String) -> [String]) -> HostConfiguration {
    var host = base
    host.name = name ?? host.name
    if noNode { host.runsNode = false }
    if !nodeExternalIp.isEmpty {
      var seen: Set<String> = []
      let given = nodeExternalIp.flatMap {
        $0.split(separator: ",", omittingEmptySubsequences: false)
      }
      .map { Self.canonical(String($0.drop(while: \.isWhitespace))) }.filter {
        seen.insert($0).inserted
      }
      host.addresses.external = given == ["none"] ? [] : given
    }
    guard !san.isEmpty else { return host }
    host.addresses.alternativeNames = san.map(Self.canonical)
    host.addresses.resolvedNames = [:]
    for name in dnsNames {
      let found = Set(resolve(name).filter(HostAddresses.isValidExternal)).sorted()
      // A DNS outage must not close a listener.
      host.addresses.resolvedNames[name] =
        found.isEmpty ? base.addresses.resolvedNames[name] : found
    }
    return host
  }

  /// Returns a line for each DNS name of `--san`, which says where `host` serves it.
  func notes(for host: HostConfiguration) -> [String] {
    dnsNames.map { name in
      host.addresses.resolvedNames[name].map {
        "\(name) leads to \($0.joined(separator: " and ")). The API listens there whenever this host has the address."
      }
        ?? "warning: \(name) does not resolve to an address that clients can reach. If it will lead "
        + "to a floating address or a second network card, repeat this command once it resolves, "
        + "or add that address with another --san"
    }
  }

  private var dnsNames: [String] { san.filter { IPAddress($0) == nil && HostPort.isHost($0) } }

  private static func canonical(_ text: String) -> String {
    IPAddress(strict: text)?.description ?? HostPort.host(parsing: text) ?? text
  }
}
