import Foundation
import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import Kubelet

struct HostPathPluginTests {
  @Test(arguments: [
    ("/known", "/own"), ("/known/", "/own"), ("//known/plugins/a", "/own/plugins/a"),
    ("/known2", "/known2"),
  ])
  func aPathInTheAdvertisedRootIsTheNodes(path: String, expected: String) async throws {
    let directory = try TemporaryDirectory()
    let base = directory.path
    let plugin = HostPathPlugin(
      paths: KubeletPaths(root: "\(base)/own", advertisedRoot: "\(base)/known"))
    let source: JSONValue = ["path": .string(base + path), "type": "DirectoryOrCreate"]
    let volume = try await plugin.setUp(
      VolumeRequest(
        pod: VolumeTests.pod([:]), volume: CoreV1.Volume(["name": "v", "hostPath": source]),
        directory: ""))
    #expect(volume.path == base + expected)
    #expect(FileManager.default.fileExists(atPath: volume.path))
    #expect(!FileManager.default.fileExists(atPath: "\(directory.path)/known"))
  }

  @Test(arguments: [
    ("/known", "/known"), ("/known/data", "/known/data"), ("/known/plugins/a", "/own/plugins/a"),
  ])
  func aHostKeepsItsOtherPaths(path: String, expected: String) throws {
    let directory = try TemporaryDirectory()
    let base = directory.path
    let paths = KubeletPaths(root: "\(base)/own", advertisedRoot: "\(base)/known")
    try paths.createDirectories()
    try #require(mkdir("\(base)/known", 0o700) == 0)
    try #require(symlink("\(base)/own/pods", "\(base)/known/pods") == 0)
    #expect(paths.local(base + path) == base + expected)
  }
}
