import ChildProcesses
import JSONDocument
import KubernetesCore

/// What pods keep on disk.
///
/// To find out takes long where there are many files: it is done in the background when somebody asks,
/// and told from then on.
actor DiskSurvey {
  struct Volume: Sendable, Hashable {
    var name: String
    /// The claim that it is; nil: it goes with the pod.
    var claim: String?
    var usage: FilesystemUsage
  }

  struct Pod: Sendable, Hashable {
    var volumes: [Volume] = []
    /// By the names of containers.
    var logs: [String: FolderUsage] = [:]
  }

  /// Upstream's figure.
  private static let seconds: Int64 = 60
  /// Volumes whose files are the agent's to keep with the pod.
  private static let ownKinds = ["emptyDir", "configMap", "secret", "projected", "downwardAPI"]

  private let configuration: KubeletConfiguration
  private let claims: ClaimedVolumes
  private let pods: @Sendable () -> [JSONValue]
  private var known: [String: Pod] = [:]
  private var begun: Timestamp?
  private var isRunning = false

  /// - Parameter pods: of this node.
  init(
    configuration: KubeletConfiguration, claims: ClaimedVolumes,
    pods: @escaping @Sendable () -> [JSONValue]
  ) {
    self.configuration = configuration
    self.claims = claims
    self.pods = pods
  }

  /// By the pods' UIDs; of those that were there the last time.
  func usage() -> [String: Pod] {
    let now = Timestamp.now
    if !isRunning, begun.map({ $0.adding(seconds: Self.seconds) <= now }) ?? true {
      isRunning = true
      begun = now
      Task { await run() }
    }
    return known
  }

  private func run() async {
    var found: [String: Pod] = [:]
    for pod in pods().map(CoreV1.Pod.init(_:)) where !pod.isTerminal && !pod.metadata.uid.isEmpty {
      found[pod.metadata.uid] = await survey(pod)
    }
    known = found
    isRunning = false
  }

  private func survey(_ pod: CoreV1.Pod) async -> Pod {
    var result = Pod()
    for volume in pod.spec.volumes.map(\.json) {
      let name = volume["name"]?.stringValue ?? ""
      guard !name.isEmpty, !name.contains("/") else { continue }
      if ClaimedVolumes.isClaim(volume) {
        // As upstream: a claim has its filesystem to itself; of a folder of the host nothing is told.
        guard let place = try? await claims.place(of: volume, pod: pod), place.takesGroup,
          let usage = FilesystemUsage.read(place.path)
        else { continue }
        let claim = volume.at("persistentVolumeClaim", "claimName")?.stringValue
        result.volumes.append(
          Volume(name: name, claim: claim ?? "\(pod.metadata.name)-\(name)", usage: usage))
      } else if Self.ownKinds.contains(where: { volume[$0] != nil }) {
        let path = configuration.volumeDirectory(pod: pod.metadata.uid, name)
        guard let usage = FilesystemUsage.read(path) else { continue }
        let own = await Self.measure(path)
        result.volumes.append(Volume(name: name, usage: usage.taken(by: own)))
      }
    }
    let logs = configuration.logDirectory(namespace: pod.metadata.namespace, name: pod.metadata.name, uid: pod.metadata.uid)
    for container in pod.spec.containers.map(\.json) + pod.spec.initContainers.map(\.json) {
      let name = container["name"]?.stringValue ?? ""
      result.logs[name] = await Self.measure("\(logs)/\(name)")
    }
    return result
  }

  static func measure(_ path: String) async -> FolderUsage {
    await OwnThread.value { FolderUsage.measure(path) }
  }
}
