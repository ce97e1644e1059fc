import ArgumentParser
import ChildProcesses
import ClusterConfiguration
import ClusterTools
import ConnectionSupport
import Foundation
import HostAgent
import Kubelet
import KubernetesClient
import KubernetesCore
import Logging
import NodeSettings

/// `taffrail kubelet`: the agent of one node, or many hollow ones.
struct KubeletCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "kubelet",
    abstract: "Run the kubelet for one node, or simulate many nodes with --hollow.")

  @OptionGroup var logFormat: LogFormatOptions
  @Option(help: "The node's description, as `run` and `up` write it. Flags override its fields.")
  var spec: String?
  @Option(help: "KubeletConfiguration file. Flags override its fields.") var config: String?
  @Option(help: "Node name.") var name: String?
  @Option(
    help: """
      Node IP address that the API server uses to reach this kubelet; two for dual stack (default: \
      127.0.0.1).
      """)
  var address: String?
  @Option(help: "Kubeconfig for connecting to the API server.") var kubeconfig: String?
  @Option(help: "Directory for pod volumes.") var root: String?
  @Option(help: "Path under which pods and plugins know --root. Defaults to --root.")
  var advertisedRoot: String?
  @Option(help: "CRI socket of the container runtime: unix:///PATH.") var runtime: String?
  @Option(name: .customLong("pod-cidr"), help: "CIDR range for this node's pods.")
  var podRange: String?
  @Option(
    name: .customLong("cluster-cidr"),
    help: "CIDR range for all pods in the cluster (default: 10.244.0.0/16).")
  var clusterPodRange: String?
  @Option(help: "TLS serving certificate file.") var servingCert: String?
  @Option(help: "Private key file for --serving-cert.") var servingKey: String?
  @Option(help: "CA bundle used to verify client certificates.") var clientCa: String?
  @Option(help: "Port of the kubelet API (default: 10250).") var port: Int?
  @Option(help: "Node labels: a=b,c=d.") var nodeLabels: String?
  @Option(help: "Taints for the Node when it is created: KEY=VALUE:EFFECT,KEY:EFFECT.")
  var registerWithTaints: String?
  @Option(
    name: .customLong("provider-id"),
    help: "The machine's ID at its cloud provider, for the Node when it is created.")
  var providerID: String?
  @Option(
    help: "Node services to switch off: any of network,service-proxy,network-policy,dns.",
    transform: { try NodeServiceName.set(parsing: $0) })
  var disable: Set<NodeServiceName>?
  @Option(name: .customLong("cluster-dns"), help: "DNS server address for pods.")
  var clusterDNS: String?
  @Option(help: "DNS domain of the cluster (default: cluster.local).") var clusterDomain: String?
  @Flag(help: "Serve cluster DNS on port 53 of the node address.")
  var serveDNS: Bool = false
  @Option(help: "Parent cgroup for pods (default: /taffrail).") var cgroupRoot: String?
  @Option(help: "Maximum number of pods on the node. Defaults to 110.") var maxPods: Int?
  @Option(help: "Simulate this many nodes, without running containers.") var hollow: Int?
  @Option(help: "Name prefix for hollow nodes.") var namePrefix: String = "hollow-"
  @Flag(
    help: """
      Give each hollow node the certificate, connections, watches and status traffic of a kubelet. \
      --root keeps the certificates for the next run.
      """)
  var realTraffic: Bool = false
  @Option(help: "Hollow nodes that start per second, with --real-traffic.") var joinRate: Int = 100
  /// A server's data directory, with which `bench nodes` adds the polling of joined hosts.
  @Option(help: .private) var hostsOf: String?

  @Option(
    help: """
      resolv.conf for pods and cluster DNS. Defaults to /etc/resolv.conf, or to the upstream list \
      of its resolver if that is on loopback.
      """)
  var resolvConf: String?

  @Option(
    help: "Resources to keep free for the operating system: cpu=100m,memory=256Mi.",
    transform: { try ResourceReservation(parsing: $0) })
  var systemReserved: ResourceReservation?
  @Option(
    help: "Resources to keep free for the kubelet, containerd and a server on this host.",
    transform: { try ResourceReservation(parsing: $0) })
  var kubeReserved: ResourceReservation?
  @Option(
    help: """
      Evict pods below these thresholds: memory.available<100Mi,nodefs.available<10%. Replaces all \
      default thresholds; an empty value turns eviction off.
      """, transform: { try EvictionThresholds(parsing: $0) })
  var evictionHard: EvictionThresholds?

  @OptionGroup var network: NodeNetworkOptions

  func validate() throws {
    let node = try node()
    guard !node.kubeconfig.isEmpty else { throw ValidationError("--kubeconfig is required") }
    if let hollow {
      guard (1...10_000).contains(hollow) else {
        throw ValidationError("--hollow must be 1 to 10000")
      }
      guard joinRate >= 1 else { throw ValidationError("--join-rate must be at least 1") }
      if let error = NameRules.dns1123Subdomain("\(namePrefix)\(hollow)").first {
        throw ValidationError("--name-prefix gives invalid node names: \(error)")
      }
      guard IPAddresses(parsing: node.address) != nil else {
        throw ValidationError("--address must be an IP address, or one of each family")
      }
      let descriptors = 2 * hollow + 256
      guard !realTraffic || descriptors <= OpenFileLimit.raise() else {
        throw ValidationError(
          "\(hollow) nodes with --real-traffic need \(descriptors) open files; raise the hard limit "
            + "(ulimit -Hn), or run several processes that differ in --name-prefix")
      }
      return
    }
    guard !realTraffic else { throw ValidationError("--real-traffic needs --hollow") }
    let needsRange = node.network == nil && !node.cluster.settings.network.disabled.contains(.network)
    for (option, value) in [
      ("--name", node.name), ("--root", node.rootDirectory), ("--runtime", node.runtimeEndpoint),
      ("--pod-cidr", needsRange && node.podRange == nil ? "" : "given"),
      ("--serving-cert", node.servingCertificate), ("--serving-key", node.servingKey),
      ("--client-ca", node.clientAuthority),
    ] where value.isEmpty {
      throw ValidationError("\(option) is required unless --hollow is set")
    }
    guard (0...65535).contains(node.port) else { throw ValidationError("--port must be 0 to 65535") }
    if let resolvConf, !FileManager.default.isReadableFile(atPath: resolvConf) {
      throw ValidationError("--resolv-conf: cannot read \(resolvConf); check the path")
    }
    if let advertisedRoot, !advertisedRoot.hasPrefix("/") || advertisedRoot.allSatisfy({ $0 == "/" }) {
      throw ValidationError("--advertised-root must be an absolute path, such as /var/lib/kubelet")
    }
    guard maxPods ?? 0 >= 0 else { throw ValidationError("--max-pods must not be negative") }
    guard !node.address.contains(",") || IPAddresses(parsing: node.address) != nil else {
      throw ValidationError("--address must be one address, or an IPv4 and an IPv6 address")
    }
    // An invalid KubeletConfiguration file is no usage error.
    var flagsOnly = node
    flagsOnly.configurationFile = nil
    do { _ = try KubeletConfiguration(flagsOnly) } catch { throw ValidationError("\(error)") }
  }

  /// Returns the node of `--spec`, or the default one, with the flags as overrides.
  func node() throws -> NodeSpec {
    var node = try spec.map(NodeSpec.init(file:)) ?? NodeSpec()
    func set<Value>(_ field: WritableKeyPath<NodeSpec, Value>, _ flag: Value?) {
      if let flag { node[keyPath: field] = flag }
    }
    func setOptional<Value>(_ field: WritableKeyPath<NodeSpec, Value?>, _ flag: Value?) {
      if let flag { node[keyPath: field] = flag }
    }
    set(\.name, name)
    set(\.address, address)
    set(\.port, port)
    set(\.kubeconfig, kubeconfig)
    set(\.rootDirectory, root)
    set(\.runtimeEndpoint, runtime)
    set(\.cgroupRoot, cgroupRoot)
    set(\.servingCertificate, servingCert)
    set(\.servingKey, servingKey)
    set(\.clientAuthority, clientCa)
    set(\.labels, try nodeLabels.map(labels))
    set(\.clusterDNS, clusterDNS)
    set(\.servesDNS, serveDNS ? true : nil)
    set(\.cluster.podRanges, try clusterPodRange.map(ranges))
    set(\.cluster.settings.clusterDomain, clusterDomain)
    set(\.cluster.settings.network.disabled, disable)
    setOptional(\.configurationFile, config)
    setOptional(\.advertisedRoot, advertisedRoot)
    setOptional(\.podRange, podRange)
    setOptional(\.overrides.maximumPods, maxPods)
    setOptional(\.overrides.resolverPath, resolvConf)
    setOptional(\.overrides.systemReserved, systemReserved)
    setOptional(\.overrides.kubeReserved, kubeReserved)
    setOptional(\.overrides.evictionThresholds, evictionHard)
    setOptional(\.overrides.providerID, providerID)
    setOptional(\.overrides.taints, try registerWithTaints.map(taints))
    try network.apply(to: &node)
    return node
  }

  private func ranges(_ text: String) throws -> IPRanges {
    guard let ranges = IPRanges(parsing: text) else {
      throw ValidationError(
        "--cluster-cidr must be a range such as 10.244.0.0/16, or an IPv4 and an IPv6 range")
    }
    return ranges
  }

  private func labels(_ text: String) throws -> [String: String] {
    var labels: [String: String] = [:]
    for pair in text.split(separator: ",") {
      let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      guard parts.count == 2, !parts[0].isEmpty else {
        throw ValidationError("--node-labels: '\(pair)' is not of the form name=value")
      }
      labels[String(parts[0])] = String(parts[1])
    }
    return labels
  }

  private func taints(_ text: String) throws -> [String] {
    let taints = text.split(separator: ",").map(String.init)
    do { _ = try NodeRegistration.taints(parsing: taints) } catch {
      throw ValidationError("--register-with-taints: \(error)")
    }
    return taints
  }

  func run() async throws {
    logFormat.apply()
    let node = try node()
    // The default address stands for the loopback address of each family of the cluster.
    let loopback = node.cluster.podRanges.families.map { $0 == .ipv4 ? "127.0.0.1" : "::1" }
    let hollowAddress = node.address == "127.0.0.1" ? loopback.joined(separator: ",") : node.address
    if let hollow, realTraffic {
      let credentials = HollowCredentials(
        administrator: try KubeConfiguration.load(path: node.kubeconfig), directory: root)
      let names = (1...hollow).map { "\(namePrefix)\($0)" }
      return try await Signals.untilStopped {
        let kubelets = try await HollowKubelets(
          nodes: credentials.configurations(for: names), address: hollowAddress, joinRate: joinRate)
        try await withThrowingDiscardingTaskGroup { group in
          group.addTask { try await kubelets.run() }
          guard let hostsOf, let root else { return }
          let hosts = names.map {
            HostConfiguration(
              name: $0, address: HollowAddresses.node($0, configured: hollowAddress))
          }
          try await SimulatedHosts(
            hosts, serverHome: TaffrailHome(path: hostsOf), directory: root
          ).run(
            administrator: KubeConfiguration.load(path: node.kubeconfig), rate: joinRate
          ) {
            HollowKubelets.logProgress(
              "hosts", summary: "synced the hosts of", count: $0, of: hollow)
          }
        }
      }
    }
    if let hollow {
      let nodes = try HollowNodes(
        kubeconfig: KubeConfiguration.load(path: node.kubeconfig),
        configuration: .init(count: hollow, namePrefix: namePrefix, address: hollowAddress))
      try await Signals.untilStopped { await nodes.run() }
      return
    }
    let shutdown = ShutdownSignal()
    defer { shutdown.cancel() }
    OOMProtection.protectCurrentProcess()
    let configuration = try KubeletConfiguration(node)
    for warning in configuration.warnings { Logger(label: "taffrail.kubelet").warning("\(warning)") }
    try await Signals.untilStopped {
      // Other network plugins may not use the node's pod range.
      let kubelet = try await Kubelet(
        configuration: configuration.ownsPodNetwork
          ? configuration.requestingPodRange() : configuration)
      shutdown.setAction { await kubelet.stopPodsForShutdown() }
      try await kubelet.run()
    }
  }
}
