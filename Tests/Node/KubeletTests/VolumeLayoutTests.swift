import ContainerRuntime
import Foundation
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import Kubelet

struct VolumeLayoutTests {
  private let claim: ClaimFixture
  private var pod: String { "\(claim.directory.path)/pods/u" }

  init() throws { claim = try ClaimFixture(accessMode: "ReadWriteOnce") }

  /// Returns the contents of `file` in each match of a backup agent's pattern.
  private func backUp(_ name: String) -> [String] {
    let paths: [String] = CSIRecords.list("\(pod)/volumes").map { "\(pod)/volumes/\($0)/\(name)" }
    return paths.filter { FileManager.default.fileExists(atPath: $0) }
      .map { TestFolder.text("\($0)/file") ?? "" }
  }

  private func write(_ text: String, in directory: String) throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    try text.write(toFile: "\(directory)/file", atomically: false, encoding: .utf8)
  }

  private func setUpEmptyDir(_ operations: VolumeOperations) async throws -> String {
    let state = await operations.setUp(
      CoreV1.Volume(["name": "tmp", "emptyDir": [:]]), of: Sample.pod([:]),
      previous: PodVolumeState.Volume())
    #expect(state.error?.message == nil)
    return try #require(state.mounted?.path)
  }

  private func release(_ operations: VolumeOperations) async throws {
    for (name, plugin) in try await operations.recordedVolumes(ofPod: "u") {
      try await operations.tearDown(volume: name, with: plugin, pod: "u")
    }
    try await operations.removeRecords(ofPod: "u")
    #expect(CSIRecords.list(pod) == [])
  }

  @Test func anInlineVolumeIsAtUpstreamsPath() async throws {
    let operations = claim.start(createsAliases: true)
    let path = try await setUpEmptyDir(operations)
    #expect(path == "\(pod)/volumes/kubernetes.io~empty-dir/tmp")
    try write("outer", in: path)
    try write("inner", in: "\(path)/tmp")
    #expect(backUp("tmp") == ["outer"])
    try await release(operations)
  }

  @Test func aVolumeOfAnEarlierReleaseStaysAndIsFound() async throws {
    try write("kept", in: "\(pod)/volumes/tmp")
    for _ in 1...2 {
      #expect(try await setUpEmptyDir(claim.start(createsAliases: true)) == "\(pod)/volumes/tmp")
    }
    #expect(backUp("tmp") == ["kept"])
    try await release(claim.start())
  }

  @Test(arguments: [
    ("/k/u/volume-claims/d", false, "/k/u/volumes/a~b/pv", "../../volume-claims/d"),
    ("/k/u/volumes/d/mount", false, "/k/u/volumes/a~b/pv", "../../volumes/d/mount"),
    ("/dev/sdb", true, "/k/u/volumeDevices/a~b/pv", "/dev/sdb"),
    ("/k/u2", false, "/k/u/volumes/a~b/pv", nil),
  ])
  func onlyADirectoryOutsideThePodsIsMounted(
    source: String, isDevice: Bool, path: String, link: String?
  ) {
    var request = VolumeRequest(
      pod: Sample.pod([:]), volume: CoreV1.Volume(["name": "d"]), directory: "")
    request.persistentVolume = CoreV1.PersistentVolume(["metadata": ["name": "pv"]])
    let alias = VolumeAlias(
      of: MountedVolume(path: source, isDevice: isDevice), request, plugin: "a/b",
      in: VolumeLayout(podDirectory: "/k/u"))
    let kind: VolumeAlias.Kind = link.map { .link(target: $0) } ?? .bindMount(source: source)
    #expect(alias?.path == path)
    #expect(alias?.kind == kind)
  }

  @Test(.enabled(if: Privileges.canMount, "needs permission to mount"))
  func aLocalVolumeIsBoundOnceAndSurvivesItsPod() async throws {
    defer { _ = MountTable.unmount(below: [pod]) }
    try write("precious", in: claim.data)
    for _ in 1...2 { #expect(await claim.setUp("u", claim.start(createsAliases: true)) == "") }
    #expect(backUp("pv") == ["precious"])
    #expect(MountTable.mountPoints(below: pod).count == 1)
    try write("restored", in: "\(pod)/volumes/kubernetes.io~local-volume/pv")
    try await release(claim.start())
    #expect(TestFolder.text("\(claim.data)/file") == "restored")
  }

  @Test func aFailedAliasLeavesTheVolumeUsable() async throws {
    try write("kept", in: "\(pod)/volumes/tmp")
    try PodFiles.create("\(pod)/volumes/kubernetes.io~empty-dir", mode: 0o600)
    let state = await claim.start(createsAliases: true).setUp(
      CoreV1.Volume(["name": "tmp", "emptyDir": [:]]), of: Sample.pod([:]),
      previous: PodVolumeState.Volume())
    #expect(state.mounted?.path == "\(pod)/volumes/tmp")
    #expect(state.error?.message.contains("backup agents will not find it") == true)
  }
}
