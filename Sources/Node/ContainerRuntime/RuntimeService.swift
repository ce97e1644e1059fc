/// What the node agent asks of a container runtime: the Container Runtime Interface, v1.
///
/// Calls throw `ContainerRuntimeError` and nothing else. They are idempotent where the interface says so: stopping
/// or removing what is already stopped or gone succeeds.
public protocol RuntimeService: Sendable {
  func version() async throws -> RuntimeVersion

  /// Nil when the runtime and its network are ready; otherwise what is missing.
  func readiness() async throws -> String?

  /// Reports the node's `spec.podCIDRs`, from which a runtime may generate a CNI configuration.
  func updatePodRanges(_ ranges: [String]) async throws

  /// Whether the runtime uses the systemd cgroup driver. Nil if it does not implement
  /// `RuntimeConfig`, like containerd before 2.0.
  func usesSystemdCgroups() async throws -> Bool?

  /// Calls `changed` for each event about a container, a sandbox or an image, until the connection
  /// ends. Throws `unimplemented` if the runtime has no such stream.
  func watchEvents(changed: @escaping @Sendable () -> Void) async throws

  func features() async throws -> RuntimeFeatures

  /// The runtime-specific details of a verbose `Status` call; each value is JSON.
  func statusInfo() async throws -> [String: String]

  /// - Parameter handler: the runtime that runs the pod, by the name in the runtime service's own
  ///   configuration; empty for the default.
  func runPodSandbox(_ config: PodSandboxConfig, handler: String) async throws -> String
  func stopPodSandbox(id: String) async throws
  func removePodSandbox(id: String) async throws
  func podSandboxStatus(id: String) async throws -> PodSandboxStatus
  /// `podUID` nil: of all pods.
  func listPodSandboxes(podUID: String?) async throws -> [PodSandbox]

  func createContainer(
    _ config: ContainerConfig, in sandbox: String, _ sandboxConfig: PodSandboxConfig
  )
    async throws -> String
  func startContainer(id: String) async throws

  /// Sends the image's stop signal and, after `timeoutSeconds`, SIGKILL; returns when the
  /// container has stopped.
  func stopContainer(id: String, timeoutSeconds: Int) async throws
  func removeContainer(id: String) async throws
  func listContainers(podUID: String?) async throws -> [Container]
  func containerStatus(id: String) async throws -> ContainerStatus
  /// Has a running container's output go to its log file anew, after the old one was renamed.
  func reopenContainerLog(id: String) async throws
  /// What running containers have used so far.
  func listContainerStats() async throws -> [ContainerStats]
  /// Holds a running container to other bounds; what is 0 stays as it is.
  func updateContainerResources(id: String, _ resources: LinuxContainerResources) async throws

  /// Runs a command in a container and collects its output (containerd keeps at most 16 MB).
  func execSync(id: String, command: [String], timeoutSeconds: Int)
    async throws -> ExecSyncResponse

  /// Prepares a command in a container whose input and output are streamed; returns the URL where
  /// the runtime serves them, once and soon.
  func exec(id: String, command: [String], streams: ContainerStreams) async throws -> String
  /// As `exec`, for the process that a container runs already.
  func attach(id: String, streams: ContainerStreams) async throws -> String
  /// As `exec`, for connections to ports inside a sandbox.
  func portForward(sandbox: String, ports: [Int32]) async throws -> String

  /// Nil when the runtime does not hold the image.
  func imageStatus(_ image: String) async throws -> Image?
  func listImages() async throws -> [Image]
  /// Fetches an image from its registry, also when the runtime holds it: a tag may have moved.
  /// Returns the id of what was fetched.
  func pullImage(
    _ image: String, credentials: RegistryLogin?, sandbox: PodSandboxConfig
  ) async throws -> String
  /// Removes an image with all its names; one that is gone is no error.
  func removeImage(_ id: String) async throws
  /// The folder in which images are kept unpacked; nil when the runtime does not tell.
  func imageFolder() async throws -> String?
}

/// Which streams of a process are connected.
public struct ContainerStreams: Sendable, Hashable {
  public var stdin: Bool
  public var stdout: Bool
  public var stderr: Bool
  /// A terminal has no error stream of its own.
  public var isTerminal: Bool

  public init(stdin: Bool, stdout: Bool, stderr: Bool, isTerminal: Bool) {
    self.stdin = stdin
    self.stdout = stdout
    self.stderr = stderr && !isTerminal
    self.isTerminal = isTerminal
  }
}

public typealias PodSandboxConfig = Runtime_V1_PodSandboxConfig
public typealias PodSandboxMetadata = Runtime_V1_PodSandboxMetadata
public typealias PodSandboxStatus = Runtime_V1_PodSandboxStatus
public typealias PodSandbox = Runtime_V1_PodSandbox
public typealias ContainerConfig = Runtime_V1_ContainerConfig
public typealias ContainerMetadata = Runtime_V1_ContainerMetadata
public typealias ContainerStatus = Runtime_V1_ContainerStatus
public typealias ContainerStats = Runtime_V1_ContainerStats
public typealias Container = Runtime_V1_Container
public typealias LinuxContainerResources = Runtime_V1_LinuxContainerResources
public typealias LinuxContainerSecurityContext = Runtime_V1_LinuxContainerSecurityContext
public typealias NamespaceOption = Runtime_V1_NamespaceOption
public typealias KeyValue = Runtime_V1_KeyValue
public typealias Mount = Runtime_V1_Mount
public typealias Device = Runtime_V1_Device
public typealias PortMapping = Runtime_V1_PortMapping
public typealias ExecSyncResponse = Runtime_V1_ExecSyncResponse
public typealias Image = Runtime_V1_Image
public typealias RegistryLogin = Runtime_V1_AuthConfig

public struct RuntimeVersion: Sendable, Hashable {
  /// E.g. `containerd`.
  public var name: String
  /// E.g. `1.6.20~ds1`.
  public var version: String

  public init(name: String, version: String) {
    self.name = name
    self.version = version
  }
}
