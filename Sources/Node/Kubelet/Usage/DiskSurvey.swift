import ChildProcesses
import ContainerRuntime
import Foundation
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
    /// Whether `usage` covers a whole filesystem, which is not ephemeral storage.
    var isFileSystem: Bool = false
  }

  struct Pod: Sendable, Hashable {
    var volumes: [Volume] = []
    /// By the names of containers.
    var logs: [String: FolderUsage] = [:]
  }

  /// Upstream's figure.
  private static let seconds: Int64 = 60

  private let configuration: KubeletConfiguration
  private var known: [String: Pod] = [:]
  private var begun: Timestamp?
  private var isRunning = false
  private let fileSystems: FileSystemSurvey = FileSystemSurvey()

  init(configuration: KubeletConfiguration) {
    self.configuration = configuration
  }

  /// By the pods' UIDs; of those that were there the last time.
  func usage(of pods: [MeasuredPod]) async -> [String: Pod] {
    let now = Timestamp.now
    if !isRunning, !pods.isEmpty, begun.map({ $0.adding(seconds: Self.seconds) <= now }) ?? true {
      isRunning = true
      begun = now
      Task { await run(pods) }
    }
    var result = known
    for (uid, volumes) in await fileSystems.usage(of: pods) {
      result[uid, default: Pod()].volumes += volumes
      result[uid]?.volumes.sort { $0.name < $1.name }
    }
    return result
  }

  private func run(_ pods: [MeasuredPod]) async {
    let found = await OwnThread.value { [configuration] in
      Dictionary(pods.map { ($0.pod.metadata.uid, Self.survey($0, configuration)) }) { first, _ in
        first
      }
    }
    known = found
    isRunning = false
  }

  /// Blocks while it walks the pod's directories.
  static func survey(_ measured: MeasuredPod, _ configuration: KubeletConfiguration) -> Pod {
    let pod = measured.pod
    var result = Pod()
    for volume in measured.volumes where volume.isMounted && volume.accounting != .none {
      guard volume.measure == nil, let whole = FilesystemUsage.read(volume.path) else { continue }
      let isFileSystem = volume.accounting == .fileSystem
      result.volumes.append(
        Volume(
          name: volume.name, claim: volume.claim,
          usage: isFileSystem ? whole : whole.taken(by: .measure(volume.path)),
          isFileSystem: isFileSystem))
    }
    let logs = configuration.logDirectory(
      namespace: pod.metadata.namespace, name: pod.metadata.name, uid: pod.metadata.uid)
    for container in pod.spec.containers.map(\.json) + pod.spec.initContainers.map(\.json) {
      let name = container["name"]?.stringValue ?? ""
      result.logs[name] = FolderUsage.measure("\(logs)/\(name)")
    }
    return result
  }

  /// Measures a directory without touching what is mounted in it, which may hang.
  static func measure(skippingMountsIn path: String) async -> FolderUsage {
    await OwnThread.value {
      let real = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
      let mounts = MountTable.mountPoints(below: real).map { String($0.trimmingPrefix(real + "/")) }
      return FolderUsage.measure(real, skipping: Set(mounts))
    }
  }

  static func measure(_ path: String) async -> FolderUsage {
    await OwnThread.value { FolderUsage.measure(path) }
  }
}
