import ChildProcesses
import Foundation

/// An uncompressed image archive that can be read once for each node.
struct ImageArchive: Sendable {
  private let file: FileHandle

  /// A path at which a child process can open the archive while this value lives.
  var path: String { "/proc/\(getpid())/fd/\(file.fileDescriptor)" }

  /// Opens a file, or standard input for `-`. Piped or gzip input is copied to an unlinked file in
  /// `scratchDirectory`. Blocks until the input ends.
  init(source: String, scratchDirectory: String) throws {
    let name = source == "-" ? "standard input" : source
    let descriptor = source == "-" ? dup(STDIN_FILENO) : open(source, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else {
      throw OperationError("cannot open \(name): \(String(cString: strerror(errno)))")
    }
    var input = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT != S_IFDIR,
      isatty(descriptor) == 0
    else {
      throw OperationError("\(name) is not an image archive; pass the output of `docker save`")
    }
    if status.st_mode & S_IFMT != S_IFREG {
      input = try Self.copy(input, named: name, through: ["cat"], in: scratchDirectory)
    }
    var magic: [UInt8] = [0, 0]
    guard pread(input.fileDescriptor, &magic, magic.count, 0) > 0 else {
      throw OperationError("\(name) is empty; pass the output of `docker save`")
    }
    if magic == [0x1f, 0x8b] {
      input = try Self.copy(input, named: name, through: ["gzip", "-dc"], in: scratchDirectory)
    }
    file = input
  }

  private static func copy(
    _ input: FileHandle, named name: String, through filter: [String], in directory: String
  ) throws -> FileHandle {
    var template = Array("\(directory)/.image-XXXXXX".utf8CString)
    let descriptor = mkstemp(&template)
    guard descriptor >= 0 else {
      throw OperationError("cannot write to \(directory): \(String(cString: strerror(errno)))")
    }
    unlink(template)
    let output = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    let exit = try withExtendedLifetime(input) {
      try ChildProcess.start(
        filter,
        .init(
          input: .descriptor(input.fileDescriptor), output: .descriptor(descriptor),
          errors: .inherited)
      ).wait()
    }
    guard exit.status == 0 else {
      throw OperationError(
        "cannot read \(name): \(filter[0]) \(exit); check the archive and the free space in "
          + directory)
    }
    try output.seek(toOffset: 0)
    return output
  }
}
