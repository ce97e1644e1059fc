import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization
import TestSupport
import Testing

@testable import Kubelet

struct VolumeManagerTests {
  /// A volume type that the kubelet knows nothing of. The volume `slow` never finishes its set-up.
  private final class ExamplePlugin: VolumePlugin {
    let name: String = "example.com/nfs"
    let calls: Mutex<[String]> = Mutex([])
    let isFailing: Atomic<Bool> = Atomic(false)

    func supports(_ request: VolumeRequest) -> Bool { request.volume.nfs.isPresent }

    func setUp(_ request: VolumeRequest) async throws -> MountedVolume {
      calls.withLock { $0.append("up \(request.volume.name)") }
      if request.volume.name == "slow" { await Signal().wait() }
      if isFailing.load(ordering: .relaxed) { throw PodError("FailedMount", "server is away") }
      return MountedVolume(path: request.volume.nfs.path)
    }

    func tearDown(volume name: String, ofPod uid: String) {
      calls.withLock { $0.append("down \(name)") }
    }
  }

  private let root: String = TestFolder.folder()
  private let plugin: ExamplePlugin = ExamplePlugin()

  /// Creates a manager whose API server is unreachable.
  private func manager() throws -> VolumeManager {
    let client = try HTTPSClient(
      configuration: KubeConfiguration(server: "https://127.0.0.1:1", skipsVerification: true))
    let configuration = KubeletConfiguration(
      nodeName: "n", address: "192.0.2.1", kubeconfig: "", rootDirectory: root, runtimeEndpoint: "",
      podRange: "", clusterPodRange: "", servingCertificate: "", servingKey: "", clientAuthority: ""
    )
    return VolumeManager(
      operations: VolumeOperations(
        plugins: [EmptyDirPlugin(), plugin], claims: ClaimResolver(client: client),
        configuration: configuration, metrics: KubeletMetrics()),
      events: PodEvents(recorder: EventRecorder(client: client, component: "kubelet", host: "n")))
  }

  private func pod(_ sources: [String: String]) -> PodSpecification {
    let volumes = sources.map { name, type -> JSONValue in
      .object(["name": .string(name), type: ["path": "/export"]])
    }
    let mounts = sources.keys.map { ["name": .string($0)] as JSONValue }
    return Sample.pod([
      "volumes": .array(volumes), "containers": [["name": "a", "volumeMounts": .array(mounts)]],
    ])
  }

  @Test func aSlowOrUnsupportedVolumeDelaysNoOther() async throws {
    defer { TestFolder.remove(root) }
    let manager = try manager()
    _ = await manager.update(pod(["slow": "nfs", "tmp": "emptyDir", "old": "gitRepo"])) {}
    try await eventually {
      let state = await manager.state(ofPod: "u")
      return state.areMounted(["tmp"]) && state.volumes["old"]?.error != nil
        && plugin.calls.withLock { !$0.isEmpty }
    }
    await manager.refresh(pod: "u")
    let state = await manager.state(ofPod: "u")
    #expect(!state.areMounted(["slow"]))
    #expect(state.volumes["old"]?.error?.message.contains("type gitRepo is not supported") == true)
    try await manager.release(pod: "u")
    #expect(plugin.calls.withLock { $0 } == ["up slow", "down slow"])
    #expect(!FileManager.default.fileExists(atPath: "\(root)/pods/u/volumes"))
  }

  @Test func aFailedRefreshKeepsTheMountAndANewManagerTearsItDown() async throws {
    defer { TestFolder.remove(root) }
    let first = try manager()
    _ = await first.update(pod(["data": "nfs"])) {}
    try await eventually { await first.state(ofPod: "u").areMounted(["data"]) }
    plugin.isFailing.store(true, ordering: .relaxed)
    await first.refresh(pod: "u")
    try await eventually { await first.state(ofPod: "u").volumes["data"]?.error != nil }
    #expect(await first.state(ofPod: "u").volumes["data"]?.mounted?.path == "/export")
    try await manager().release(pod: "u")
    #expect(plugin.calls.withLock { $0 } == ["up data", "up data", "down data"])
    try await first.release(pod: "u")
  }
}
