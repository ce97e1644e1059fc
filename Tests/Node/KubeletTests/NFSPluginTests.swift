import ChildProcesses
import Foundation
import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import Kubelet

/// The guest tests mount a real export; here a script takes the place of `mount`.
struct NFSPluginTests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func inline(server: String = "nas", path: String = "/x") -> VolumeRequest {
    VolumeRequest(
      pod: VolumeTests.pod([:]),
      volume: CoreV1.Volume([
        "name": "v", "nfs": ["server": .string(server), "path": .string(path)],
      ]), directory: "\(directory.path)/pods/u/volumes/v")
  }

  private func claim(options: [String], isReadOnly: Bool = false, annotations: JSONValue = [:])
    -> VolumeRequest
  {
    var request = inline()
    request.volume = CoreV1.Volume([
      "name": "v", "persistentVolumeClaim": ["readOnly": .bool(isReadOnly)],
    ])
    request.persistentVolume = CoreV1.PersistentVolume([
      "metadata": ["annotations": annotations],
      "spec": [
        "nfs": ["server": "nas", "path": "/x"],
        "mountOptions": .array(options.map(JSONValue.string)),
      ],
    ])
    return request
  }

  private func plugin(mount script: String) throws -> NFSPlugin {
    let program = "\(directory.path)/mount"
    // Written by a child, because a file that this process holds open cannot be executed.
    _ = try ChildProcess.run(
      ["sh", "-c", "cat >\"$0\"; chmod +x \"$0\"", program],
      input: Array("#!/bin/sh\n\(script)\n".utf8))
    let configuration = KubeletConfiguration(
      nodeName: "n", address: "192.0.2.1", kubeconfig: "", rootDirectory: directory.path,
      runtimeEndpoint: "", podRange: "", clusterPodRange: "", servingCertificate: "",
      servingKey: "", clientAuthority: "")
    return NFSPlugin(configuration: configuration, mountProgram: program, helperPaths: [program])
  }

  private func failure(of plugin: NFSPlugin) async -> String {
    await #expect(throws: PodError.self) { try await plugin.setUp(inline()) }?.message ?? ""
  }

  @Test(arguments: [
    ("nas.example.com", "nas.example.com:/a b;c"), ("192.0.2.1", "192.0.2.1:/a b;c"),
    ("2001:db8::1", "[2001:db8::1]:/a b;c"), ("[::1]", "[::1]:/a b;c"),
  ])
  func theSourceIsOneArgument(server: String, source: String) throws {
    #expect(
      try NFSMount(inline(server: server, path: "/a b;c")).arguments(target: "/t") == [
        "-t", "nfs", "-o", "retry=0", "--", source, "/t",
      ])
  }

  @Test(arguments: ["", "-obind", "a,port=1", "a b", "nas:2049", "/etc", "..", "[nas]", "::1\0x"])
  func rejectsAServerThatIsNoHost(server: String) {
    #expect(throws: PodError.self) { try NFSMount(inline(server: server)) }
  }

  @Test(arguments: ["x", "/x\0y", "/x\n"])
  func rejectsAnInvalidPath(path: String) {
    #expect(throws: PodError.self) { try NFSMount(inline(path: path)) }
  }

  @Test(arguments: ["bind", "hard,remount", "bg", "X-mount.mkdir=0777", "helper=x", "a\0"])
  func rejectsOptionsThatChangeTheOperation(option: String) {
    #expect(throws: PodError.self) { try NFSMount(claim(options: [option])) }
  }

  @Test func optionsKeepTheirOrderAndReadOnlyWins() throws {
    let given = ["nfsvers=4.1", "rw,hard", ""]
    #expect(
      try NFSMount(claim(options: given)).options == ["retry=0", "nfsvers=4.1", "rw", "hard"])
    let readOnly = try NFSMount(claim(options: given, isReadOnly: true))
    #expect(readOnly.isReadOnly && readOnly.options == ["retry=0", "nfsvers=4.1", "hard", "ro"])
    let annotated = claim(
      options: given, annotations: ["volume.beta.kubernetes.io/mount-options": "soft"])
    #expect(try NFSMount(annotated).options == ["retry=0", "soft"])
  }

  @Test func reportsWhyNothingIsMounted() async throws {
    var missing = try plugin(mount: "")
    missing.helperPaths = []
    #expect(await failure(of: missing).contains("mount.nfs is not installed on node n"))
    let denied = try plugin(mount: "echo access denied >&2; exit 32")
    #expect(await failure(of: denied) == "cannot mount nas:/x: access denied")
    #expect(await failure(of: try plugin(mount: "exit 0")).hasSuffix("mounted nothing"))
    var hanging = try plugin(mount: "sleep 600")
    hanging.timeoutSeconds = 1
    #expect(await failure(of: hanging).contains("did not respond within 1 s"))
  }

  @Test func deletingThePodEndsAHangingMount() async throws {
    var hanging = try plugin(mount: "sleep 6000")
    hanging.timeoutSeconds = 6_000
    let task = Task { [hanging, request = inline()] in try await hanging.setUp(request) }
    task.cancel()
    await #expect(throws: CancellationError.self) { try await task.value }
    try await hanging.tearDown(volume: "v", ofPod: "u")
    #expect(!FileManager.default.fileExists(atPath: inline().directory))
  }

  @Test(.enabled(if: Privileges.canMount, "needs permission to mount"))
  func mountsOnceAndKeepsTheFilesAtTeardown() async throws {
    let path = directory.path
    let plugin = try plugin(
      mount: "echo >>\(path)/calls; mkdir \(path)/export; mount --bind \(path)/export \"$7\"")
    #expect(plugin.reconstruct(inline()) == nil)
    let volume = try await plugin.setUp(inline())
    #expect(try await plugin.setUp(inline()) == volume)
    #expect(plugin.reconstruct(inline()) == volume)
    #expect(FileManager.default.createFile(atPath: "\(volume.path)/file", contents: nil))
    try await plugin.tearDown(volume: "v", ofPod: "u")
    #expect(KernelFile.text("\(path)/calls") == "\n")
    #expect(FileManager.default.fileExists(atPath: "\(path)/export/file"))
    #expect(!FileManager.default.fileExists(atPath: volume.path))
  }
}
