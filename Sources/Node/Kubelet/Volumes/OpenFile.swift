import Glibc

/// A file or folder that is held open, so that it stays the same whatever becomes of its name.
///
/// Containers write into volumes while the agent works in them. What is reached through handles,
/// one name at a time and never through a link, is inside the volume for certain.
final class OpenFile: Sendable {
  /// O_PATH: holds a place without opening what is there. As in Linux's uapi/asm-generic/fcntl.h.
  private static let pathOnly: Int32 = 0o10_000_000
  /// AT_EMPTY_PATH: a call is about the open file itself. As in Linux's uapi/linux/fcntl.h.
  private static let itself: Int32 = 0x1000

  enum Kind: Sendable { case directory, link, other }

  let descriptor: Int32

  private init(_ descriptor: Int32) { self.descriptor = descriptor }

  deinit { close(descriptor) }

  convenience init(path: String) throws(FileProblem) {
    let descriptor = open(path, Self.pathOnly | O_CLOEXEC)
    guard descriptor >= 0 else { throw FileProblem(path) }
    self.init(descriptor)
  }

  /// What has a name in this folder; a link is opened itself, not what it leads to.
  func child(_ name: String) throws(FileProblem) -> OpenFile { try child(bytes: Array(name.utf8)) }

  /// Opens an entry whose name need not be UTF-8.
  func child(bytes name: [UInt8]) throws(FileProblem) -> OpenFile {
    let terminated = name.map(CChar.init(truncatingIfNeeded:)) + [0]
    let descriptor = openat(self.descriptor, terminated, Self.pathOnly | O_NOFOLLOW | O_CLOEXEC)
    let code = errno
    guard descriptor >= 0 else {
      throw FileProblem(String(decoding: name, as: UTF8.self), code: code)
    }
    return OpenFile(descriptor)
  }

  func status() throws(FileProblem) -> stat {
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { throw FileProblem("an open file") }
    return status
  }

  func kind() throws(FileProblem) -> Kind {
    switch try status().st_mode & S_IFMT {
    case S_IFDIR: .directory
    case S_IFLNK: .link
    default: .other
    }
  }

  func linkTarget() throws(FileProblem) -> String {
    var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
    let count = readlinkat(descriptor, "", &buffer, buffer.count)
    guard count >= 0 else { throw FileProblem("a link") }
    return String(decoding: buffer.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  /// Also of a link itself.
  func give(to group: gid_t) { fchownat(descriptor, "", ~0, group, Self.itself) }

  /// Where the kernel shows what is open; leads there whatever its name is now.
  var path: String { "/proc/self/fd/\(descriptor)" }

  /// The names in this folder.
  func names() throws(FileProblem) -> [String] {
    try entries().map { String(decoding: $0, as: UTF8.self) }
  }

  /// Returns the names as bytes. A walk of a volume needs them, since a container can use any encoding.
  func entries() throws(FileProblem) -> [[UInt8]] {
    guard let stream = opendir(path) else { throw FileProblem("an open directory") }
    defer { closedir(stream) }
    var names: [[UInt8]] = []
    while let entry = readdir(stream) {
      let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
        pointer.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) {
          Array(UnsafeRawBufferPointer(start: $0, count: strlen($0)))
        }
      }
      if !name.elementsEqual(".".utf8), !name.elementsEqual("..".utf8) { names.append(name) }
    }
    return names
  }
}

/// What the system said to a call about a file.
struct FileProblem: Error, Sendable, CustomStringConvertible {
  var subject: String
  var code: Int32

  /// Reads `errno`: make it right after the call.
  init(_ subject: String, code: Int32 = errno) {
    self.subject = subject
    self.code = code
  }

  var description: String { "\(subject): \(String(cString: strerror(code)))" }
}
