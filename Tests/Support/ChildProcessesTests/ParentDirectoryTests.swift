import ChildProcesses
import Testing

struct ParentDirectoryTests {
  @Test(arguments: [
    ("b", "."), ("", "."), ("/", "/"), ("/b", "/"), ("a/b", "a"), ("a//b/", "a"), ("/a/b", "/a"),
    ("../b", ".."),
  ])
  func parentOfAPath(path: String, parent: String) { #expect(path.parentDirectory == parent) }
}
