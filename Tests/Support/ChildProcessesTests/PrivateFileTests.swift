import ChildProcesses
import Foundation
import Testing

struct PrivateFileTests {
  @Test func aDescriptorOfTheEarlierFileDoesNotSeeTheNewOne() throws {
    let path = NSTemporaryDirectory() + "private-\(UUID().uuidString)"
    defer { for name in [path, path + ".copy"] { unlink(name) } }
    try Data().write(to: URL(fileURLWithPath: path))
    let earlier = try #require(FileHandle(forReadingAtPath: path))
    try PrivateFile.create(path).write(contentsOf: Data("key".utf8))
    try PrivateFile.copy(path, to: path + ".copy")
    #expect(try earlier.readToEnd() == nil)
    for name in [path, path + ".copy"] {
      var status = stat()
      #expect(stat(name, &status) == 0 && status.st_mode & 0o777 == 0o600)
      #expect(FileManager.default.contents(atPath: name) == Data("key".utf8))
    }
  }
}
