import Foundation
import NIOConcurrencyHelpers

/// A file that only takes space, to be given up in steps when there is none left.
///
/// The log can't be made shorter before the database has what it holds, nor without writing some bytes,
/// and a replica that starts needs some before it can read: without a reserve a disk that was filled to
/// the last byte would stay so. In steps, so that others who fill the disk get no more than one.
final class SpaceReserve: Sendable {
  /// Enough for what a new leader writes, or for a small transaction.
  static let stepBytes = 256 << 10

  let path: String
  /// Of the file, as far as known: a crash may have left one that takes no space.
  private let takenBytes = NIOLockedValueBox(0)

  init(path: String) { self.path = path }

  /// False where there was none.
  @discardableResult
  func give() -> Bool {
    takenBytes.withLockedValue { taken in
      taken = 0
      guard let size = Self.size(path), size > 0 else { return false }
      if size <= Self.stepBytes { return unlink(path) == 0 }
      return truncate(path, off_t(size - Self.stepBytes)) == 0
    }
  }

  /// Makes the file as long as `bytes` where it is shorter; nothing where there is no space for that.
  func take(bytes: Int) {
    takenBytes.withLockedValue { taken in
      guard taken < bytes else { return }
      let size = Self.size(path) ?? 0
      // To be read too, by the C library, on file systems that can't set space aside by themselves.
      let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
      guard descriptor >= 0 else { return }
      defer { close(descriptor) }
      // From the start: it may be long and yet take nothing.
      if posix_fallocate(descriptor, 0, off_t(max(bytes, size))) == 0 {
        taken = max(bytes, size)
      } else if size == 0 {
        unlink(path)
      } else {
        ftruncate(descriptor, off_t(size))
      }
    }
  }

  private static func size(_ path: String) -> Int? {
    var status = stat()
    return stat(path, &status) == 0 ? Int(status.st_size) : nil
  }
}
