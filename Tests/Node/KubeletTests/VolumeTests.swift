import Foundation
import Glibc
import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import Kubelet

/// Files of volumes on a real disk.
@Suite struct VolumeTests {
  static func mode(_ path: String) -> mode_t {
    var status = stat()
    return lstat(path, &status) == 0 ? status.st_mode & 0o7777 : 0
  }

  static func group(_ path: String) -> gid_t {
    var status = stat()
    return lstat(path, &status) == 0 ? status.st_gid : ~0
  }

  static func pod(_ spec: JSONValue, annotations: JSONValue = [:]) -> PodSpecification {
    PodSpecification([
      "metadata": [
        "name": "p", "namespace": "n", "uid": "u", "annotations": annotations,
      ], "spec": spec,
    ])
  }

  @Test(.enabled(if: Privileges.canMount, "needs permission to mount"))
  func secretsAreInMemory() throws {
    let folder = TestFolder.folder()
    defer { #expect(FolderRemoval.remove(folder)) }
    #expect(!MemoryFolder.isMounted(folder))
    try MemoryFolder.make("\(folder)/a", bytes: 1 << 20)
    #expect(MemoryFolder.isMounted("\(folder)/a") && Self.mode("\(folder)/a") == 0o1777)
  }

  // MARK: Files out of the API

  @Test func filesAreReplacedAsOne() throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    func write(_ files: [(String, String)]) throws {
      try VolumeWriter.write(
        files.map { VolumeFile(path: $0.0, contents: Array($0.1.utf8), mode: 0o400) }, to: folder)
    }
    try write([("a", "1"), ("d/b", "2")])
    #expect(TestFolder.text("\(folder)/a") == "1" && TestFolder.text("\(folder)/d/b") == "2")
    #expect(Self.mode("\(folder)/..data/a") == 0o400)
    let before = try FileManager.default.destinationOfSymbolicLink(atPath: "\(folder)/..data")
    try write([("a", "1"), ("d/b", "2")])
    #expect(
      try FileManager.default.destinationOfSymbolicLink(atPath: "\(folder)/..data") == before)
    try write([("c", "3")])
    #expect(TestFolder.text("\(folder)/a") == nil && TestFolder.text("\(folder)/c") == "3")
    let names = try FileManager.default.contentsOfDirectory(atPath: folder)
    #expect(names.count == 3, "one folder, its link and the name: \(names)")
  }

  @Test(.enabled(if: getuid() == 0, "only root gives files away"))
  func filesHaveThePodsGroup() throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    let ownership = VolumeOwnership(Self.pod(["securityContext": ["fsGroup": 1001]]).view)
    try VolumeWriter.write(
      [
        VolumeFile(path: "a", contents: [1], mode: 0o440),
        VolumeFile(path: "b", contents: [1], mode: 0o400, owner: 1000),
      ], to: folder, ownership: ownership)
    for name in ["a", "b"] {
      #expect(Self.group("\(folder)/..data/\(name)") == 1001)
      #expect(Self.mode("\(folder)/..data/\(name)") == 0o440)
    }
    #expect(Self.group(folder) == 1001 && Self.group("\(folder)/a") == 1001)
    #expect(Self.mode(folder) == 0o2777)
  }

  @Test(.enabled(if: getuid() == 0, "only root gives files away"))
  func ownershipFollowsNoLink() throws {
    let (folder, other) = (TestFolder.folder(), TestFolder.folder())
    defer {
      TestFolder.remove(folder)
      TestFolder.remove(other)
    }
    for path in ["\(folder)/d", other] {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }
    #expect(FileManager.default.createFile(atPath: "\(folder)/d/f", contents: nil))
    chmod("\(folder)/d/f", 0o600)
    chmod(other, 0o700)
    symlink(other, "\(folder)/d/link")
    let pod = Self.pod([
      "securityContext": ["fsGroup": 1001, "fsGroupChangePolicy": "OnRootMismatch"]
    ])
    let ownership = try #require(VolumeOwnership(pod.view))
    try ownership.apply(to: folder)
    #expect(Self.group("\(folder)/d/f") == 1001 && Self.mode("\(folder)/d/f") == 0o660)
    #expect(Self.mode("\(folder)/d") & 0o2770 == 0o2770)
    #expect(Self.group(other) == 0 && Self.mode(other) == 0o700)
    // The volume is as it should be: what is in it is not looked at again.
    chmod("\(folder)/d/f", 0o600)
    try ownership.apply(to: folder)
    #expect(Self.mode("\(folder)/d/f") == 0o600)
  }

  @Test func keysBecomeFiles() throws {
    let object: JSONValue = ["data": ["a": "1", "b": "2"], "binaryData": ["c": "/w=="]]
    func files(_ source: JSONValue) throws -> [String: Int64] {
      var modes: [String: Int64] = [:]
      for file in try VolumeContents.files(of: object, source, isSecret: false) {
        modes[file.path] = file.mode
      }
      return modes
    }
    #expect(try files(["defaultMode": 0o400]) == ["a": 0o400, "b": 0o400, "c": 0o400])
    #expect(
      try files([
        "items": [["key": "a", "path": "x/y"], ["key": "b", "path": "b", "mode": 0o600]]
      ])
        == ["x/y": 0o644, "b": 0o600])
    let missing: JSONValue = [["key": "z", "path": "z"]]
    #expect(throws: PodError.self) { try files(["items": missing]) }
    #expect(try files(["items": missing, "optional": true]).isEmpty)
  }

  @Test func oneUserForAllContainers() {
    func user(_ pod: JSONValue, _ containers: [JSONValue]) -> Int64? {
      VolumeContents.commonUser(
        Self.pod(["securityContext": pod, "containers": .array(containers)]))
    }
    let five: JSONValue = ["name": "a", "securityContext": ["runAsUser": 5]]
    #expect(user([:], [["name": "a"]]) == nil)
    #expect(user(["runAsUser": 7], [["name": "a"]]) == 7)
    #expect(user([:], [five, five]) == 5)
    #expect(user(["runAsUser": 7], [five, ["name": "b"]]) == nil)
  }

  @Test func onlyVolumesOfContainersCount() {
    let pod = Self.pod([
      "volumes": [["name": "a"], ["name": "b"], ["name": "c"]],
      "initContainers": [["name": "i", "volumeMounts": [["name": "b", "mountPath": "/b"]]]],
      "containers": [["name": "m", "volumeDevices": [["name": "c", "devicePath": "/c"]]]],
    ])
    #expect(pod.usedVolumes.map(\.name) == ["b", "c"])
  }

  // MARK: Devices

  @Test func devicesOfContainers() throws {
    let container: JSONValue = [
      "name": "m", "volumeDevices": [["name": "raw", "devicePath": "/dev/xvda"]],
    ]
    let pod = Self.pod(["containers": [container]])
    for isReadOnly in [false, true] {
      let volume = MountedVolume(path: "/dev/loop0", isReadOnly: isReadOnly, isDevice: true)
      let device = VolumeStep.device(pod.containers[0].view.volumeDevices[0], of: volume)
      #expect(device.hostPath == "/dev/loop0" && device.containerPath == "/dev/xvda")
      #expect(device.permissions == (isReadOnly ? "r" : "mrw"))
    }
    var request = VolumeRequest(pod: pod, volume: CoreV1.Volume(["name": "raw"]), directory: "")
    #expect(throws: PodError.self) { try ClaimResolver.checkMode(request) }
    request.persistentVolume = CoreV1.PersistentVolume(["spec": ["volumeMode": "Block"]])
    try ClaimResolver.checkMode(request)
  }

  // MARK: The rest

  @Test func tokensAreRenewedInTime() {
    let start = Timestamp(microseconds: 0)
    func renewal(_ life: Int64) -> Int64 {
      PodTokens.renewal(issued: start, expiry: start.adding(seconds: life))
        .milliseconds(since: start) / 1000
    }
    #expect(renewal(3607) == 2885)
    #expect(renewal(365 * 24 * 3600) == 24 * 3600)
  }

  /// Mounts of most machines are shared: what is unmounted in one place is so in all.
  @Test(.enabled(if: Privileges.canMount, "needs permission to mount"))
  func removalLeavesMountsOfTheMachine() throws {
    let (folder, machine) = (TestFolder.folder(), TestFolder.folder())
    defer { #expect(FolderRemoval.remove(machine)) }
    for path in [folder, "\(machine)/a"] {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }
    #expect(mount(machine, machine, nil, UInt(MS_BIND), nil) == 0)
    #expect(mount(nil, machine, nil, UInt(MS_SHARED), nil) == 0)
    try MemoryFolder.make("\(machine)/a/disk", bytes: 1 << 20)
    try "kept".write(toFile: "\(machine)/a/disk/f", atomically: true, encoding: .utf8)
    // The second time as for a container that starts again.
    for _ in 0..<2 { try SubPath.bind("a", in: machine, to: "\(folder)/0") }
    #expect(TestFolder.text("\(folder)/0/disk/f") == "kept")
    #expect(FolderRemoval.remove(folder))
    #expect(TestFolder.text("\(machine)/a/disk/f") == "kept")
  }

  /// What a container saw of a volume outlives the pod's folder.
  @Test(.enabled(if: Privileges.canMount, "needs permission to mount"))
  func removalDoesNotReachThroughMounts() throws {
    let (folder, volume) = (TestFolder.folder(), TestFolder.folder())
    defer {
      #expect(FolderRemoval.remove(folder))
      TestFolder.remove(volume)
    }
    for path in ["\(folder)/subpaths", "\(volume)/a"] {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }
    try "kept".write(toFile: "\(volume)/a/f", atomically: true, encoding: .utf8)
    try SubPath.bind("a", in: volume, to: "\(folder)/subpaths/0")
    try SubPath.bind("a/f", in: volume, to: "\(folder)/subpaths/1")
    // A container that starts again.
    try SubPath.bind("a", in: volume, to: "\(folder)/subpaths/0")
    #expect(TestFolder.text("\(folder)/subpaths/0/f") == "kept")
    #expect(TestFolder.text("\(folder)/subpaths/1") == "kept")
    #expect(FolderRemoval.remove(folder))
    #expect(!FileManager.default.fileExists(atPath: folder))
    #expect(TestFolder.text("\(volume)/a/f") == "kept")
  }

  @Test(
    arguments: [
      (["medium": "Memory", "sizeLimit": "10Mi"], 10 << 20),
      (["medium": "Memory", "sizeLimit": "1Gi"], 64 << 20), (["medium": "Memory"], 64 << 20),
    ] as [(JSONValue, Int64)])
  func memoryHasALimit(_ source: JSONValue, _ expected: Int64) {
    let limited: JSONValue = ["name": "a", "resources": ["limits": ["memory": "64Mi"]]]
    func bytes(_ source: JSONValue, _ containers: JSONValue) -> Int64? {
      EmptyDirPlugin().memoryBytes(
        CoreV1.EmptyDirVolumeSource(source), pod: Self.pod(["containers": containers]))
    }
    #expect(bytes(source, [limited]) == expected)
    #expect(bytes(["medium": "Memory"], [limited, ["name": "b"]]) == nil)
    let huge: JSONValue = ["name": "a", "resources": ["limits": ["memory": "5Ei"]]]
    #expect(bytes(["medium": "Memory"], [huge, huge]) == .max)
  }
}
