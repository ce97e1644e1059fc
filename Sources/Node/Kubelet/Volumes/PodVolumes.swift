import ChildProcesses
import ContainerRuntime
import Foundation
import Glibc
import JSONDocument
import KubernetesClient
import KubernetesCore
import PodNetwork

/// Makes a pod's volumes on disk and the mounts of its containers.
struct PodVolumes: Sendable {
  let configuration: KubeletConfiguration
  let objects: ReferencedObjects
  let files: VolumeContents
  let claims: ClaimedVolumes
  private let tokens: PodTokens
  private let images: ImageVolumes
  /// What the node can give its pods.
  private let memory: Int64?

  init(
    client: any KubernetesClient, configuration: KubeletConfiguration,
    allocatable: [String: Quantity]
  ) {
    self.configuration = configuration
    objects = ReferencedObjects(client: client)
    tokens = PodTokens(client: client)
    files = VolumeContents(
      objects: objects, tokens: tokens, hostAddress: configuration.address,
      allocatable: allocatable)
    claims = ClaimedVolumes(client: client, configuration: configuration)
    images = ImageVolumes(configuration: configuration)
    memory = allocatable["memory"]?.value
  }

  /// Makes what is missing and brings files that come from the API up to date. A volume that can't be
  /// had keeps none of the others back, and one that no container has keeps nobody back.
  ///
  /// - Parameter podAddress: empty before the sandbox runs.
  /// - Throws: the first failure, once all volumes were tried.
  func prepare(_ pod: PodSpecification, podAddress: String) async throws {
    var failure: PodError?
    let used = Self.used(pod)
    for volume in pod.view.spec.volumes.map(\.json) {
      let name = volume["name"]?.stringValue ?? ""
      guard used.contains(name), !name.contains("/") else { continue }
      do {
        try await prepare(
          volume, pod, path: configuration.volumeDirectory(pod: pod.view.metadata.uid, name),
          podAddress: podAddress)
      } catch {
        let text = (error as? PodError)?.message ?? (error as? APIStatus)?.message ?? "\(error)"
        // In upstream's words, which people look for.
        let beginning =
          ClaimedVolumes.isClaim(volume)
          ? "Unable to attach or mount volumes: unmounted volumes=[\(name)], unattached volumes=[], "
            + "failed to process volumes=[\(name)]: "
          : "MountVolume.SetUp failed for volume \"\(name)\" : "
        var next = PodError("FailedMount", beginning + text)
        next.isVolumeMissing = (error as? PodError)?.isVolumeMissing ?? false
        if failure == nil || next.isVolumeMissing { failure = next }
      }
    }
    if let failure { throw failure }
  }

  /// The names of the volumes that containers have. Pure.
  static func used(_ pod: PodSpecification) -> Set<String> {
    Set(
      pod.allContainers.flatMap { container in
        ["volumeMounts", "volumeDevices"].flatMap { container.json[$0]?.arrayValue ?? [] }
      }
      .compactMap { $0["name"]?.stringValue })
  }

  private func prepare(
    _ volume: JSONValue, _ pod: PodSpecification, path: String, podAddress: String
  ) async throws {
    let ownership = VolumeOwnership(pod.view)
    if let source = volume["emptyDir"] {
      if EmptyDirectory.isMade(path, source) { return }
      try EmptyDirectory.make(path, source, pod: pod.view, memory: memory)
      try ownership?.apply(to: path)
    } else if volume["image"] != nil {
      // Mounted for each container, once the node has the image.
    } else if let source = volume["hostPath"] {
      try HostPath.check(source)
    } else if ClaimedVolumes.isClaim(volume) {
      let place = try await claims.prepare(volume, pod: pod)
      // The folder of the volume's name stands for "its files have their group".
      guard !FileManager.default.fileExists(atPath: path) else { return }
      try ClaimedVolumes.checkUse(of: volume, isDevice: place.isDevice, by: pod)
      if let ownership, place.takesGroup { try await Self.give(place, to: ownership) }
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    } else if let files = try await files.files(volume, pod: pod, podAddress: podAddress) {
      // Secrets and tokens don't reach a disk.
      if volume["configMap"] == nil, !FileManager.default.fileExists(atPath: "\(path)/..data") {
        if !MemoryFolder.isMounted(path) { try MemoryFolder.make(path, bytes: memory) }
      }
      try VolumeWriter.write(files, to: path, ownership: ownership)
    } else {
      let kind = volume.objectValue?.keys.first { $0 != "name" } ?? "?"
      throw PodError("FailedMount", "volume type \(kind) is not supported on this node")
    }
  }

  /// On a thread of its own: there may be many files.
  private static func give(_ place: ClaimedVolumes.Place, to ownership: VolumeOwnership)
    async throws
  {
    try await OwnThread.value { try ownership.apply(to: place.path, isReadOnly: place.isReadOnly) }
  }

  /// The mounts of one container, after `prepare`.
  ///
  /// - Parameters:
  ///   - variables: the container's environment, for `subPathExpr`.
  ///   - places: those of claims, by the volumes' names.
  ///   - images: those that are volumes, by the volumes' names.
  func mounts(
    _ container: PodSpecification.Container, pod: PodSpecification, hostsFile: String,
    variables: [String: String], places: [String: ClaimedVolumes.Place] = [:],
    images: [String: VolumeImage] = [:]
  ) async throws -> [Mount] {
    var mounts: [Mount] = []
    for (index, item) in (container.json["volumeMounts"]?.arrayValue ?? []).enumerated() {
      let name = item["name"]?.stringValue ?? ""
      guard let volume = pod.view.spec.volumes.map(\.json).first(where: { $0["name"]?.stringValue == name }) else {
        throw PodError("CreateContainerConfigError", "volume \"\(name)\" not found")
      }
      let place = places[name]
      var mount = Mount()
      mount.hostPath =
        place?.path ?? volume.at("hostPath", "path")?.stringValue
        ?? configuration.volumeDirectory(pod: pod.view.metadata.uid, name)
      if let image = images[name] {
        mount.hostPath = try await self.images.folder(of: image, pod: pod.view.metadata.uid)
      }
      if let part = try SubPath.path(of: item, variables: variables) {
        let folder = "\(configuration.podDirectory(pod.view.metadata.uid))/subpaths/\(container.name)"
        try FileManager.default.createDirectory(
          atPath: folder, withIntermediateDirectories: true)
        try SubPath.bind(part, in: mount.hostPath, to: "\(folder)/\(index)")
        mount.hostPath = "\(folder)/\(index)"
      }
      mount.containerPath = item["mountPath"]?.stringValue ?? ""
      let isWritable =
        place.map { !$0.isReadOnly } ?? (volume["emptyDir"] != nil || volume["hostPath"] != nil)
      if item["recursiveReadOnly"] == "Enabled" {
        throw PodError(
          "CreateContainerConfigError",
          "failed to resolve recursive read-only mode: volume \"\(name)\" requested recursive "
            + "read-only mode, but it is not supported by the runtime")
      }
      mount.readonly = item["readOnly"]?.boolValue ?? false || !isWritable
      switch item["mountPropagation"]?.stringValue {
      case "HostToContainer": mount.propagation = .propagationHostToContainer
      case "Bidirectional": mount.propagation = .propagationBidirectional
      default: break
      }
      if mount.propagation != .propagationPrivate { MountTable.share() }
      mounts.append(mount)
    }
    if !mounts.contains(where: { $0.containerPath == "/etc/hosts" }) {
      var mount = Mount()
      mount.hostPath = hostsFile
      mount.containerPath = "/etc/hosts"
      mounts.append(mount)
    }
    return mounts
  }

  /// The files that a container takes variables from, as far as they are there.
  func environmentFiles(of container: PodSpecification.Container, pod: CoreV1.Pod)
    -> [EnvironmentFile.Reference: String]
  {
    var files: [EnvironmentFile.Reference: String] = [:]
    for variable in container.json["env"]?.arrayValue ?? [] {
      guard let place = variable.at("valueFrom", "fileKeyRef").map(EnvironmentFile.Reference.init),
        pod.spec.volumes.map(\.json).contains(where: { $0["name"] == .string(place.volume) })
      else { continue }
      files[place] = try? SubPath.text(
        place.path, in: configuration.volumeDirectory(pod: pod.metadata.uid, place.volume),
        atMost: VariableExpansion.maximumBytes)
    }
    return files
  }

  /// Removes everything that the pod has on disk, apart from its logs. What its claims hold stays.
  ///
  /// - Parameter keepsRecords: what tells of its containers stays as well.
  /// - Returns: whether it is gone.
  func remove(_ uid: String, keepsRecords: Bool = false) async -> Bool {
    guard !uid.isEmpty, !uid.contains("/") else { return true }
    await objects.forget(uid)
    await tokens.forget(uid)
    let folder = configuration.podDirectory(uid)
    // Those first that lead into others.
    let paths = keepsRecords ? ["\(folder)/subpaths", "\(folder)/volumes"] : [folder]
    await images.release(pod: uid)
    return await OwnThread.value { paths.allSatisfy { FolderRemoval.remove($0) } }
  }
}
