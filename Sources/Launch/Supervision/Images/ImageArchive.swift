import ChildProcesses
import Foundation

/// An uncompressed image archive that can be read once for each node.
struct ImageArchive: Sendable {
  /// Layers are mostly compressed already, and others shrink to about a third.
  private static let maximumCompressionRatio: Int = 100
  /// A small archive is mostly padding, and may unpack to this size at any ratio.
  private static let smallBytes: Int = 64 << 20

  private let file: FileHandle

  /// A path at which a child process can open the archive while this value lives.
  var path: String { "/proc/\(getpid())/fd/\(file.fileDescriptor)" }

  /// Opens a file, or standard input for `-`. Piped or gzip input is copied to an unlinked file in
  /// `scratchDirectory`, and may take half of its free space. Blocks until the input ends.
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
      input = try Self.copy(
        input, named: name, through: ["cat"], in: scratchDirectory, limit: .max)
    }
    var magic: [UInt8] = [0, 0]
    guard pread(input.fileDescriptor, &magic, magic.count, 0) > 0 else {
      throw OperationError("\(name) is empty; pass the output of `docker save`")
    }
    if magic == [0x1f, 0x8b] {
      let size = fstat(input.fileDescriptor, &status) == 0 ? Int(status.st_size) : 0
      input = try Self.copy(
        input, named: name, through: ["gzip", "-dc"], in: scratchDirectory,
        limit: max(Self.smallBytes, size * Self.maximumCompressionRatio))
    }
    file = input
  }

  private static func copy(
    _ input: FileHandle, named name: String, through filter: [String], in directory: String,
    limit: Int
  ) throws -> FileHandle {
    var template = Array("\(directory)/.image-XXXXXX".utf8CString)
    let descriptor = mkstemp(&template)
    guard descriptor >= 0 else {
      throw OperationError("cannot write to \(directory): \(String(cString: strerror(errno)))")
    }
    unlink(template)
    let output = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    var space = statvfs()
    let free = fstatvfs(descriptor, &space) == 0 ? Int(space.f_bavail * space.f_frsize) : .max
    let pipe = Pipe()
    let process = try withExtendedLifetime(input) {
      try ChildProcess.start(
        filter,
        .init(
          input: .descriptor(input.fileDescriptor),
          output: .descriptor(pipe.fileHandleForWriting.fileDescriptor), errors: .inherited))
    }
    do {
      try pipe.fileHandleForWriting.close()
      var written = 0
      while let chunk = try pipe.fileHandleForReading.read(upToCount: 1 << 20), !chunk.isEmpty {
        written += chunk.count
        guard written <= limit else {
          throw OperationError(
            "\(name) unpacks to more than \(maximumCompressionRatio) times its size; if that is "
              + "expected, unpack it with gunzip and load the result")
        }
        // The runtime needs as much again.
        guard written <= free / 2 else {
          throw OperationError(
            "\(name) takes more than half of the free space in \(directory); free some, or load "
              + "an uncompressed file")
        }
        try output.write(contentsOf: chunk)
      }
    } catch {
      process.killAndWait()
      throw error as? OperationError
        ?? OperationError("cannot copy \(name) to \(directory): \(error.localizedDescription)")
    }
    let exit = process.wait()
    guard exit.status == 0 else {
      throw OperationError(
        "cannot read \(name): \(filter[0]) \(exit); check the archive and the free space in "
          + directory)
    }
    try output.seek(toOffset: 0)
    return output
  }
}
