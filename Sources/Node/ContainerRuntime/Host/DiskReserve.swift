import Foundation

/// A file that holds disk space back from pods, for recovery from a full disk.
///
/// Small steps let containerd start and record the end of evicted containers. The rest is enough
/// for a replica on the same disk to accept writes again, which deleting a claim needs.
public struct DiskReserve: Sendable {
  /// The space that one `releaseStep` frees, in bytes.
  static let stepBytes: Int64 = 4 << 20

  private let directory: String
  private var path: String { "\(directory)/reserve" }

  /// Creates a handle for the reserve in the kubelet's root directory.
  public init(kubeletDirectory: String) { directory = kubeletDirectory }

  /// Whether the reserve has its full size.
  public var isAllocated: Bool { disk.map { size >= Self.size(capacity: $0.capacity) } ?? false }

  /// Frees one step if less than half a step is free. A quarter of the reserve is spent this way.
  public func releaseStep() {
    guard let disk, disk.free < Self.stepBytes / 2,
      size > Self.size(capacity: disk.capacity) / 4 * 3
    else { return }
    truncate(path, off_t(max(size - Self.stepBytes, 0)))
  }

  /// Frees the whole reserve if a replica on this disk may be rejecting writes.
  ///
  /// - Returns: Whether anything was freed.
  public func releaseIfFull() -> Bool {
    guard let disk, disk.free < 2 * Self.floor(capacity: disk.capacity) else { return false }
    return unlink(path) == 0
  }

  /// Allocates the reserve, unless that would leave less than three times its size free.
  ///
  /// - Parameter threshold: Returns the eviction threshold in bytes for a disk's capacity. The
  ///   reserve never takes the disk near it.
  public func allocate(threshold: (Int64) -> Int64) {
    guard let disk else { return }
    let (present, wanted) = (size, Self.size(capacity: disk.capacity))
    guard present < wanted,
      disk.free - (wanted - present) >= max(3 * wanted, threshold(disk.capacity) + wanted)
    else { return }
    let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    if posix_fallocate(descriptor, 0, off_t(wanted)) != 0 { ftruncate(descriptor, off_t(present)) }
  }

  /// A replica rejects writes below this many free bytes, and resumes at twice as many.
  private static func floor(capacity: Int64) -> Int64 { min(max(capacity / 20, 1 << 20), 64 << 20) }

  private static func size(capacity: Int64) -> Int64 { 3 * floor(capacity: capacity) }

  private var size: Int64 {
    var status = stat()
    return stat(path, &status) == 0 ? Int64(status.st_size) : 0
  }

  private var disk: (free: Int64, capacity: Int64)? {
    var status = statvfs()
    guard statvfs(directory, &status) == 0, status.f_blocks > 0 else { return nil }
    let block = Int64(clamping: status.f_frsize)
    return (Int64(clamping: status.f_bavail) &* block, Int64(clamping: status.f_blocks) &* block)
  }
}
