import ClusterConfiguration
import KubernetesCore

/// Everything that one kubelet needs to start. A launcher writes it, and `taffrail kubelet --spec`
/// reads it.
///
/// After an upgrade, a later kubelet may read the file of an earlier launcher, so a new property
/// must be optional.
public struct NodeSpec: Sendable, Hashable, Codable {
  /// The pod network that the kubelet sets up.
  public struct Network: Sendable, Hashable, Codable {
    /// The directory in which the container runtime looks for a CNI configuration.
    public var cniDirectory: String
    public var name: String = "taffrail"
    /// The directory in which the CNI plugin records pod addresses.
    public var ipamDirectory: String = "/run/taffrail-ipam"
    /// The file that records the kernel settings to restore; nil for the host's.
    public var kernelSettingsFile: String?

    public init(cniDirectory: String) { self.cniDirectory = cniDirectory }
  }

  /// The sources of the node's registry logins and mirrors.
  public struct Registries: Sendable, Hashable, Codable {
    /// Paths of `registries.yaml`. The first that exists applies.
    public var files: [String] = []
    /// The directory in which the kubelet keeps `hosts.toml` files for the runtime; nil if the
    /// runtime reads none.
    public var generatedDirectory: String?
    /// The `certs.d` directories that the runtime searches before `generatedDirectory`.
    public var userDirectories: [String] = []
    /// The only directory with a `config.json`; nil for upstream's search paths.
    public var loginDirectory: String?

    public init() {}
  }

  /// Values that a KubeletConfiguration file can also have.
  public struct Tuning: Sendable, Hashable, Codable {
    public var maximumPods: Int?
    public var resolverPath: String?
    public var kubeReserved: ResourceReservation?
    public var systemReserved: ResourceReservation?
    public var evictionThresholds: EvictionThresholds?
    public var providerID: String?
    /// Each as `KEY[=VALUE]:EFFECT`.
    public var taints: [String]?
  }

  public var cluster: ClusterSettings = ClusterSettings()
  public var name: String = ""
  /// One address, or one of each IP family separated by a comma.
  public var address: String = "127.0.0.1"
  /// The Node's ExternalIPs.
  public var externalAddresses: [String]?
  public var port: Int = 10_250
  /// The API and Raft ports of a server on the same host, which no load balancer may take.
  public var serverPorts: [Int]?
  public var kubeconfig: String = ""
  public var rootDirectory: String = ""
  /// The path under which pods and plugins know `rootDirectory`; nil if it is the same.
  public var advertisedRoot: String?
  public var runtimeEndpoint: String = ""
  public var cgroupRoot: String = "/taffrail"
  public var servingCertificate: String = ""
  public var servingKey: String = ""
  public var clientAuthority: String = ""
  public var labels: [String: String] = [:]
  /// Each as `KEY[=VALUE]:EFFECT`. One replaces a taint of the file with the same key and effect.
  public var addedTaints: [String] = []
  /// The node's pod ranges; nil if the API allocates them.
  public var podRange: String?
  public var network: Network?
  public var registries: Registries?
  /// Empty if pods get the machine's resolver configuration.
  public var clusterDNS: String = ""
  public var servesDNS: Bool = false
  /// The path of a KubeletConfiguration file. It overrides `defaults`, and `overrides` override it.
  public var configurationFile: String?
  public var defaults: Tuning = Tuning()
  public var overrides: Tuning = Tuning()
  /// The file in which the host's service reports its failures.
  public var hostHealthFile: String?

  public init() {}

  /// Reads a launcher's file.
  public init(file: String) throws {
    guard let spec = try JSONFile.read(Self.self, at: file) else {
      throw KubeletSettingError("\(file) does not exist; `taffrail run` and `up` write it")
    }
    self = spec
  }
}
