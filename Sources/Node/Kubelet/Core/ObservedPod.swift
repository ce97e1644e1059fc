import KubernetesCore

/// What the runtime holds of one pod.
struct ObservedPod: Sendable, Hashable {
  struct Sandbox: Sendable, Hashable {
    var id: String
    var isReady: Bool
    var attempt: Int
    var createdAt: Timestamp
    /// At most one per family, the node's primary family first; none in the host's network.
    var addresses: [String] = []
    /// Why the sandbox must be recreated; see `SandboxAddresses`.
    var mismatch: String?
    /// The first of the consecutive observations in which the ready sandbox had no address.
    var addressMissingSince: Timestamp?
  }

  struct User: Sendable, Hashable {
    var uid: Int64
    var gid: Int64
    var supplementalGroups: [Int64]
  }

  struct Container: Sendable, Hashable {
    enum State: Sendable, Hashable {
      case created
      case running
      case exited
      case unknown
    }

    var id: String
    var name: String
    var sandboxID: String
    /// Counts the instances of one container from 0: the restart count.
    var attempt: Int
    var state: State
    var image: String = ""
    /// The image as the pod named it when this instance was made; empty: not known.
    var wantedImage: String = ""
    var imageID: String = ""
    var exitCode: Int = 0
    var createdAt: Timestamp
    var startedAt: Timestamp? = nil
    var finishedAt: Timestamp? = nil
    /// E.g. `Error`, `OOMKilled`.
    var reason: String = ""
    var message: String = ""
    /// The first process's user; nil if the runtime does not report it.
    var user: User? = nil
    /// The absolute paths of its recursive read-only mounts.
    var recursiveReadOnlyPaths: Set<String> = []
    /// The file that its output goes to.
    var logPath: String = ""
    /// What the runtime holds it to; nil: it does not say.
    var resources: ContainerResources? = nil
    /// Stopped by the agent so that another instance takes its place, whatever its policy.
    var isReplaced = false
    /// Whether it is running and its `postStart` hook has not succeeded yet.
    var awaitsPostStart: Bool = false
    /// The memory request when it was created; nil for an instance of an earlier build.
    var memoryRequestBytes: Int64? = nil
    /// Whether it exited after the kubelet began to stop it, other than for the pod's deletion.
    var isInterrupted: Bool = false
    /// Whether `resources` must be applied again to be sure of them; see `AppliedResources`.
    var hasUncertainResources: Bool = false

    /// Whether its program finished by itself, with exit code 0.
    var hasSucceeded: Bool { state == .exited && exitCode == 0 && !isInterrupted }

    /// Whether a status's `containerID` names this instance. The scheme is ignored, because
    /// releases up to 0.5.0 wrote `containerd` for every runtime.
    func matches(containerID: String) -> Bool { containerID.hasSuffix("://\(id)") }

    /// When it ended, of one that has.
    var endedAt: Timestamp { finishedAt ?? createdAt }
  }

  /// Newest first.
  var sandboxes: [Sandbox] = []
  var containers: [Container] = []
  /// The pod as a whole is still held to what it had before. Known to the agent alone.
  var isCgroupOutdated = false
  /// The scheme of each `containerID` in the status.
  var runtimeName: String = "containerd"

  /// The sandbox that containers are started in.
  var sandbox: Sandbox? { sandboxes.first.flatMap { $0.isReady ? $0 : nil } }

  /// Newest first.
  func instances(of name: String) -> [Container] {
    containers.filter { $0.name == name }
      .sorted { ($0.attempt, $0.createdAt) > ($1.attempt, $1.createdAt) }
  }

  /// The instance before this one; nil where the runtime has none any more.
  func predecessor(of instance: Container) -> Container? {
    instances(of: instance.name).drop { $0.id != instance.id }.dropFirst().first
  }

  var runningContainers: [Container] {
    containers.filter { $0.state == .running || $0.state == .unknown }
  }
}
