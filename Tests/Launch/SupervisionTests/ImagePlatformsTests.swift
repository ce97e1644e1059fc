import Foundation
import Testing

@testable import Supervision

struct ImagePlatformsTests {
  private static let arm: String = #"{"os": "linux", "architecture": "arm64"}"#
  private static let amd: String = #"{"os": "linux", "architecture": "amd64"}"#

  private func mismatch(_ files: [String: String], on architecture: String) throws -> String? {
    var tar = TarArchive()
    for (name, text) in files { try tar.addFile(name, Array(text.utf8)) }
    let path = NSTemporaryDirectory() + "image-\(UUID().uuidString)"
    defer { unlink(path) }
    try Data(tar.bytes).write(to: URL(fileURLWithPath: path))
    return ImagePlatforms(archive: path).mismatch(architecture: architecture)
  }

  @Test(arguments: [("amd64", "b:1 is for linux/arm64"), ("arm64", "a:1 is for linux/amd64")])
  func eachImageOfADockerArchiveCounts(architecture: String, text: String) throws {
    let manifest = #"[{"Config": "a", "RepoTags": ["a:1"]}, {"Config": "b", "RepoTags": ["b:1"]}]"#
    let files = ["manifest.json": manifest, "a": Self.amd, "b": Self.arm]
    let expected = "\(text), but this host needs linux/\(architecture)"
    #expect(try mismatch(files, on: architecture) == expected)
  }

  @Test func anIndexHasOnlyTheVariantsInTheArchive() throws {
    var files = [
      "index.json": """
      {"manifests": [{"digest": "s:i", "annotations": {"io.containerd.image.name": "a:1"}}]}
      """,
      // It also lists itself.
      "blobs/s/i": """
      {"manifests": [{"digest": "s:i"}, {"digest": "s:a", "platform": \(Self.amd)},
        {"digest": "s:b"}]}
      """,
      "blobs/s/b": #"{"config": {"digest": "s:c"}}"#, "blobs/s/c": Self.arm,
    ]
    #expect(try mismatch(files, on: "arm64") == nil)
    #expect(try mismatch(files, on: "amd64")?.hasPrefix("a:1 is for linux/arm64,") == true)
    files["blobs/s/a"] = "{}"
    #expect(try mismatch(files, on: "amd64") == nil)
  }
}
