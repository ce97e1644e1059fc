import ClusterConfiguration
import ContainerRuntime
import JSONDocument
import KubernetesCore
import NodeSettings
import PodNetwork

/// What a node agent is told at its start.
public struct KubeletConfiguration: Sendable {
  public var nodeName: String
  /// The node's own address, where the API server reaches its port.
  public var address: String
  /// The address of the secondary IP family of a dual-stack node.
  public var secondaryAddress: String?
  /// The Node's ExternalIPs. The kubelet does not listen on them.
  var externalAddresses: [String] = []
  /// The API and Raft ports of a server on the same host.
  var serverPorts: [Int] = []
  public var kubeconfig: String
  /// Holds volumes and hosts files; absolute.
  public var rootDirectory: String
  /// The path under which pods and plugins know `rootDirectory`; nil if it is the same.
  public var advertisedRoot: String?
  /// The file in which the host's service reports its failures.
  var hostHealthFile: String?
  /// `unix:///…`
  public var runtimeEndpoint: String
  /// The node's pods.
  public var podRange: String
  /// The cluster's pods: the proxy keeps their addresses as they are.
  public var clusterPodRange: String
  /// Makes the kubelet write the node's routes and CNI configuration. Every launcher sets it.
  public var network: NodeNetworkSettings?
  public var servingCertificate: String
  public var servingKey: String
  public var clientAuthority: String
  public var port: Int
  public var labels: [String: String]
  /// Empty: pods get the machine's resolver configuration.
  public var clusterDNS: String
  /// The cluster-wide settings.
  public var settings: ServerSettings = ServerSettings()
  /// Whether this node answers DNS queries for the cluster, see `ClusterDNS`.
  public var servesDNS: Bool
  /// The resolv.conf for pods with the DNS policy `Default` and for queries outside the cluster.
  public var resolverPath: String
  var logs = PodLogs()
  /// The cgroup below which those of pods are made.
  public var cgroupRoot: String
  public var maximumPods: Int
  /// Resources for the operating system's daemons.
  public var systemReserved: ResourceReservation = ResourceReservation()
  /// Resources for the kubelet, containerd and a server on the same host.
  public var kubeReserved: ResourceReservation = ResourceReservation()
  public var evictionThresholds: EvictionThresholds = .standard
  /// The taints of a Node that this kubelet creates. An existing Node keeps its own.
  public var taints: [CoreV1.Taint] = []
  /// The `spec.providerID` of a Node that this kubelet creates; empty for none.
  public var providerID: String = ""
  var registries: NodeSpec.Registries = NodeSpec.Registries()
  /// Whether each volume gets its `VolumeAlias`. Off in simulations, which must not mount.
  var createsVolumeAliases: Bool = true
  /// The applied file.
  var file: KubeletConfigurationFile?

  // Only the file sets these.
  /// Sysctl names with dots as separators; a final `*` makes one a prefix.
  public internal(set) var allowedUnsafeSysctls: [String] = []
  /// The absolute path of a static pod manifest, or of a directory of them.
  public internal(set) var staticPodPath: String?
  public internal(set) var shutdown: ShutdownPolicy = .standard
  var logRotation: LogRotationPolicy = .standard
  var imageCollection: ImageCollection.Policy = .standard
  var eviction: EvictionPolicy = .standard

  public init(
    nodeName: String, address: String, kubeconfig: String, rootDirectory: String,
    runtimeEndpoint: String, podRange: String, clusterPodRange: String,
    servingCertificate: String, servingKey: String, clientAuthority: String, port: Int = 10250,
    labels: [String: String] = [:], clusterDNS: String = "",
    clusterDomain: String = "cluster.local", servesDNS: Bool = false,
    cgroupRoot: String = "/taffrail",
    maximumPods: Int = 110, resolverPath: String? = nil
  ) {
    self.nodeName = nodeName
    self.address = address
    self.kubeconfig = kubeconfig
    self.rootDirectory = rootDirectory
    self.runtimeEndpoint = runtimeEndpoint
    self.podRange = podRange
    self.clusterPodRange = clusterPodRange
    self.servingCertificate = servingCertificate
    self.servingKey = servingKey
    self.clientAuthority = clientAuthority
    self.port = port
    self.labels = labels
    self.clusterDNS = clusterDNS
    settings.clusterDomain = clusterDomain
    self.servesDNS = servesDNS
    self.cgroupRoot = cgroupRoot
    self.maximumPods = maximumPods
    self.resolverPath = resolverPath ?? HostResolver().path
  }

  /// The node's addresses, the primary one first.
  public var addresses: [String] { [address] + (secondaryAddress.map { [$0] } ?? []) }
  /// The one or two ranges of `podRange`; nil until the node has any.
  public var podRanges: IPRanges? { IPRanges(parsing: podRange) }
  /// The one or two ranges of `clusterPodRange`; nil if it is invalid.
  public var clusterPodRanges: IPRanges? { IPRanges(parsing: clusterPodRange) }

  var paths: KubeletPaths {
    KubeletPaths(root: rootDirectory, advertisedRoot: advertisedRoot ?? rootDirectory)
  }

  /// Holds the folders that are persistent volumes.
  var volumesDirectory: String { "\(rootDirectory)/volumes" }

  /// Whether this kubelet writes the CNI configuration.
  public var ownsPodNetwork: Bool {
    network != nil && !settings.network.disabled.contains(.network)
  }

  /// Nil without `network`, when no launcher manages the host.
  var sandboxAddresses: SandboxAddresses? {
    guard network != nil, podRanges != nil || !ownsPodNetwork else { return nil }
    return SandboxAddresses(
      nodeAddress: addresses.joined(separator: ","), podRanges: ownsPodNetwork ? podRanges : nil)
  }

  /// The end of a message about a runtime error that corrupt files may cause; empty unless
  /// a launcher runs the runtime.
  var runtimeRemedy: String {
    let isOwn = NodeRuntime.isOwn(endpoint: runtimeEndpoint, kubeletDirectory: rootDirectory)
    guard network != nil, isOwn else { return "" }
    return "; " + NodeRuntime.stateRemedy(kubeletDirectory: rootDirectory)
  }

  func podDirectory(_ uid: String) -> String { "\(rootDirectory)/pods/\(uid)" }

  func logDirectory(namespace: String, name: String, uid: String) -> String {
    logs.folder(namespace: namespace, name: name, uid: uid)
  }
}

/// Why a pod or container can't go on, with the reason that its status and event carry.
struct PodError: Error, Sendable, CustomStringConvertible {
  var reason: String
  var message: String
  /// Whether a volume's directory is gone. Unlike other mount errors, this is also the containers'
  /// waiting reason, and is reported while they run.
  var isVolumeMissing: Bool = false

  init(_ reason: String, _ message: String) {
    self.reason = reason
    self.message = message
  }

  var description: String { "\(reason): \(message)" }
}
