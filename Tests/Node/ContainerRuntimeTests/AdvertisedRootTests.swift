import Foundation
import Testing

@testable import ContainerRuntime

/// The bodies run outside the test's task, so they check with `#require`, which throws.
@Suite(.enabled(if: MountSandbox.isAvailable, "only root mounts"))
struct AdvertisedRootTests {
  private static let published: [String] = AdvertisedRoot.directories.map { "kubelet/\($0)" }
    .sorted()

  @Test(arguments: [true, false])
  func carriesExistingMountsAndPropagatesBothWays(isShared: Bool) async throws {
    try await MountSandbox.run(isShared: isShared) { box in
      try box.write("disk/file")
      try box.write("own/volumes/pv/file")
      try box.bind("disk", to: "own/pods/old")
      for _ in 0..<3 { try box.root.publish() }
      try #require(box.mounts == (Self.published + ["kubelet/pods/old", "own/pods/old"]).sorted())
      try #require(!box.exists("kubelet/volumes"))
      var status = stat()
      try #require(stat("\(box.path)/kubelet/pods", &status) == 0 && status.st_mode & 0o7 == 0)

      try box.bind("disk", to: "own/pods/down")
      try box.bind("disk", to: "kubelet/plugins/up")
      try #require(box.read("kubelet/pods/down/file") == "precious")
      try #require(box.read("own/plugins/up/file") == "precious")
      try #require(umount("\(box.path)/own/pods/old") == 0)
      try #require(!box.exists("kubelet/pods/old/file"))

      try box.root.withdraw()
      try #require(box.mounts == ["own/plugins/up", "own/pods/down"])
      try #require(!box.exists("kubelet") && box.read("disk/file") == "precious")
    }
  }

  @Test func nestedMountsLeaveBothViewsButNotTheirOrigin() async throws {
    try await MountSandbox.run { box in
      try box.write("disk/file")
      try box.bind("disk", to: "origin/inner")
      try box.root.publish()
      try box.bind("origin", to: "own/pods/a/subpath")
      try #require(MountTable.unmount(below: ["\(box.path)/own/pods/a"]))
      try #require(box.mounts == Self.published + ["origin/inner"])
      try DirectoryTree.remove("\(box.path)/own/pods/a")
      try #require(box.read("origin/inner/file") == "precious")
    }
  }

  @Test func replacesTheMountsOfALostDirectory() async throws {
    try await MountSandbox.run { box in
      try box.write("own/pods/old/file")
      try box.root.publish()
      try #require(rename("\(box.path)/own", "\(box.path)/moved") == 0)
      try box.write("own/pods/new/file")
      try box.root.publish()
      try #require(box.mounts == Self.published && box.exists("kubelet/pods/new"))
    }
  }

  /// The marker's format, as a reboot leaves it.
  @Test(arguments: [("created\n", false), ("", true)])
  func withdrawsByTheMarkerAlone(secondLine: String, isKept: Bool) async throws {
    let found = try await MountSandbox.run { box in
      try box.write("kubelet/.taffrail", "\(box.path)/own\n\(secondLine)")
      try box.makeDirectory("kubelet/pods")
      try box.root.withdraw()
      return ["kubelet", "kubelet/pods", "kubelet/.taffrail"].map(box.exists)
    }
    #expect(found == [isKept, false, false])
  }

  @Test(arguments: ["kubelet/pods/theirs/file", "kubelet/config.yaml"])
  func leavesAnotherKubeletAlone(file: String) async throws {
    try await MountSandbox.run { box in
      try box.write(file)
      try box.makeDirectory("kubelet/plugins")
      try #require((try? box.root.publish()) == nil)
      try box.root.withdraw()
      try #require(box.mounts.isEmpty && box.exists(file) && box.exists("kubelet/plugins"))
      try #require(!box.exists("kubelet/.taffrail"))
    }
  }

  @Test func findsAMountPointWithEscapedCharacters() async throws {
    let found = try await MountSandbox.run { box in
      try box.bind("disk", to: "a b\\c")
      return ["a b\\c", "a", "disk"].map { MountTable.isMounted("\(box.path)/\($0)") }
    }
    #expect(found == [true, false, false])
  }

  @Test func belongsToOneHost() async throws {
    try await MountSandbox.run { box in
      // As hostPath volumes create them.
      try box.makeDirectory("kubelet/pki")
      try box.write("kubelet/config.yaml", "")
      try box.root.publish()
      let second = AdvertisedRoot(kubeletDirectory: "\(box.path)/second", path: box.root.path)
      try #require(second.otherKubelet()?.description.contains("\(box.path)/own") == true)
      try second.withdraw()
      try #require(box.mounts == Self.published && box.root.otherKubelet() == nil)
    }
  }

  @Test func deletionStopsAtAMountAndFollowsNoLink() async throws {
    try await MountSandbox.run { box in
      try box.write("disk/file")
      try box.bind("disk", to: "tree/a/mount")
      try #require(symlink("\(box.path)/disk", "\(box.path)/tree/link") == 0)
      let name: [CChar] = "\(box.path)/tree/".utf8CString.dropLast() + [-1, 0]
      try #require(mkdir(name, 0o700) == 0)
      try #require((try? DirectoryTree.remove("\(box.path)/tree")) == nil)
      try #require(MountTable.unmount(below: ["\(box.path)/tree"]))
      try DirectoryTree.remove("\(box.path)/tree")
      try #require(!box.exists("tree") && box.read("disk/file") == "precious")
    }
  }

  @Test func onlyFilesOfDriversAreDriverData() async throws {
    let names = try await MountSandbox.run { box in
      try box.write("own/plugins/stores/volumes/1/file")
      try box.write("own/plugins/kubernetes.io/csi/stores/vol_data.json")
      try box.write("disk/file")
      try box.bind("disk", to: "own/plugins/mounts/1")
      try box.makeDirectory("own/plugins/listens")
      try #require(mknod("\(box.path)/own/plugins/listens/csi.sock", S_IFSOCK | 0o600, 0) == 0)
      return DriverData.paths(kubeletDirectory: "\(box.path)/own")
        .map { $0.relative(to: box.path) }
    }
    #expect(names == ["/own/plugins/stores"])
  }
}
