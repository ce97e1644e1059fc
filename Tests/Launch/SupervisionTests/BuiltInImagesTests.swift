import ChildProcesses
import Foundation
import JSONDocument
import Testing

@testable import Supervision

struct BuiltInImagesTests {
  private func shell(_ script: String, writing bytes: [UInt8]) throws -> String {
    let path = NSTemporaryDirectory() + "image-\(UUID().uuidString)"
    defer { unlink(path) }
    try Data(bytes).write(to: URL(fileURLWithPath: path))
    return try ChildProcess.run(["bash", "-ec", script, path], joinsErrors: true).outputText
  }

  @Test func pauseRunsUntilTerminated() throws {
    // Waits for the blocking system call. A copy, because another thread's child may have
    // inherited the descriptor that wrote the file.
    let script = """
      install -m 755 "$0" "$0.run"; trap 'rm "$0.run"' EXIT
      "$0.run" &
      until grep -q sigtimedwait /proc/$!/wchan; do kill -0 $!; done
      kill -TERM $!; wait $!; echo "exit $?"
      """
    #expect(try shell(script, writing: PauseExecutable.bytes) == "exit 0\n")
  }

  @Test func onlyTheImagesOfAnotherArchitectureAreReplaced() async throws {
    let directory = NSTemporaryDirectory() + "images-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let file = URL(fileURLWithPath: directory + "/pause.tar")
    try await BuiltInImages.write(to: directory)
    let (native, custom) = (try Data(contentsOf: file), Data("a user's archive".utf8))
    var foreign = native
    foreign[try #require(native.range(of: Data(OCIImage.architecture.utf8)))] = Data("s390x".utf8)
    let old = native[..<(try #require(native.range(of: Data("manifest.json".utf8)))).lowerBound]
    for (before, after) in [(foreign, native), (old, native), (custom, custom)] {
      try before.write(to: file)
      try await BuiltInImages.write(to: directory)
      #expect(try Data(contentsOf: file) == after)
    }
  }

  @Test func dockersManifestNamesTheBlobsAndTags() throws {
    var layer = TarArchive()
    try layer.addFile("program", [1])
    let archive = try OCIImage(
      repository: "example.com/a", tags: ["1", "2"], runtimeConfiguration: [:], layer: layer
    ).archive()
    func read(_ path: JSONValue?, through command: String = "cat") throws -> String {
      try shell("tar -xOf \"$0\" \(path?.stringValue ?? "missing") | \(command)", writing: archive)
    }
    let entry = try #require(try JSONValue(parsing: read("manifest.json")).arrayValue?.first)
    #expect(entry["RepoTags"] == ["example.com/a:1", "example.com/a:2"])
    let digest = try read(entry["Layers"]?.arrayValue?.first, through: "sha256sum").prefix(64)
    let configuration = try JSONValue(parsing: read(entry["Config"]))
    #expect(configuration.at("rootfs", "diff_ids") == [.string("sha256:\(digest)")])
  }

  @Test(arguments: [0, 1, 511, 512, 513])
  func tarReadsTheArchive(size: Int) throws {
    var archive = TarArchive()
    try archive.addFile("a/b/file", [UInt8](repeating: 65, count: size), mode: 0o755)
    try archive.addSymbolicLink("a/link", to: "b/file")
    let listing = try shell(
      #"tar -tvf "$0" | awk '{ print $1, $3, $6 $8 }'"#, writing: archive.bytes)
    #expect(
      listing == """
        drwxr-xr-x 0 a
        drwxr-xr-x 0 a/b
        -rwxr-xr-x \(size) a/b/file
        lrwxrwxrwx 0 a/linkb/file

        """)
  }

  @Test func rejectsPathsBeyondTheHeader() {
    var archive = TarArchive()
    #expect(throws: OperationError.self) {
      try archive.addFile(String(repeating: "a", count: 101), [])
    }
  }

  @Test func findsTheLibrariesOfADynamicBusybox() {
    let output = """
      \tlinux-vdso.so.1 (0x00007ffd)
      \tlibc.so.6 => /lib/x86_64-linux-gnu/libc.so.6 (0x00007f3a)
      \t/lib64/ld-linux-x86-64.so.2 (0x00007f3b)
      """
    #expect(
      BuiltInImages.libraries(ldd: output)
        == ["/lib/x86_64-linux-gnu/libc.so.6", "/lib64/ld-linux-x86-64.so.2"])
    #expect(BuiltInImages.libraries(ldd: "\tnot a dynamic executable\n") == [])
  }
}
