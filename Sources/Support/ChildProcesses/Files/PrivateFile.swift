import Foundation

/// Creates files that only their owner can open, from the first moment.
///
/// Foundation creates a file with the default mode and changes it afterwards, and a descriptor that
/// another user opened in between stays valid.
package enum PrivateFile {
  /// Replaces any file at `path` by an empty one with mode 0600, and opens it for writing.
  ///
  /// - Throws: `HomeError` with the system's reason.
  package static func create(_ path: String) throws -> FileHandle {
    unlink(path)
    let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw AtomicFile.failure(path, "cannot be written") }
    return FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
  }

  /// Creates an empty file with mode 0600 for a library to open, unless the file exists.
  package static func reserve(_ path: String) {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    if descriptor >= 0 { close(descriptor) }
  }

  /// Copies a file into a new one with mode 0600.
  ///
  /// - Throws: `HomeError` with the system's reason.
  package static func copy(_ source: String, to target: String) throws {
    let input = open(source, O_RDONLY | O_CLOEXEC)
    guard input >= 0 else { throw AtomicFile.failure(source, "cannot be read") }
    defer { close(input) }
    let output = try create(target)
    defer { try? output.close() }
    while true {
      let count = sendfile(output.fileDescriptor, input, nil, 1 << 30)
      if count == 0 { return }
      if count < 0, errno != EINTR { throw AtomicFile.failure(target, "cannot be written") }
    }
  }
}
