import Glibc
import JSONDocument
import KubernetesCore

/// How full a filesystem is, and what of it something takes.
struct FilesystemUsage: Sendable, Hashable {
  var availableBytes: UInt64
  var capacityBytes: UInt64
  var inodesFree: UInt64
  var inodes: UInt64
  var usedBytes: UInt64
  var inodesUsed: UInt64

  /// The filesystem that holds a path, with all that is on it; nil where there is none.
  static func read(_ path: String) -> FilesystemUsage? {
    var status = statvfs()
    guard !path.isEmpty, statvfs(path, &status) == 0 else { return nil }
    let block = UInt64(status.f_frsize)
    let (blocks, free) = (UInt64(status.f_blocks), UInt64(status.f_bfree))
    let (inodes, inodesFree) = (UInt64(status.f_files), UInt64(status.f_ffree))
    return FilesystemUsage(
      availableBytes: UInt64(status.f_bavail) &* block, capacityBytes: blocks &* block,
      inodesFree: inodesFree, inodes: inodes,
      usedBytes: (blocks > free ? blocks - free : 0) &* block,
      inodesUsed: inodes > inodesFree ? inodes - inodesFree : 0)
  }

  /// The same filesystem, and what something on it takes.
  func taken(by folder: FolderUsage) -> FilesystemUsage {
    var result = self
    result.usedBytes = folder.bytes
    result.inodesUsed = folder.inodes
    return result
  }

  func json(_ time: Timestamp) -> JSONValue {
    func number(_ value: UInt64) -> JSONValue { .int(Int64(clamping: value)) }
    return [
      "time": .string(time.rfc3339()), "availableBytes": number(availableBytes),
      "capacityBytes": number(capacityBytes), "usedBytes": number(usedBytes),
      "inodesFree": number(inodesFree), "inodes": number(inodes), "inodesUsed": number(inodesUsed),
    ]
  }
}

/// What files take on disk.
struct FolderUsage: Sendable, Hashable {
  var bytes: UInt64 = 0
  var inodes: UInt64 = 0

  static func + (left: FolderUsage, right: FolderUsage) -> FolderUsage {
    FolderUsage(bytes: left.bytes &+ right.bytes, inodes: left.inodes &+ right.inodes)
  }

  /// Folders in each other that are counted; containers may make more than there are file handles.
  private static let maximumDepth = 100

  /// Of a folder with all that is in it, on its own filesystem. Blocks for as long as that takes.
  /// Links are not followed, also where they come while this runs. A file with several hard links
  /// counts once.
  ///
  /// - Parameter skipped: Paths relative to `path` that are not even opened.
  static func measure(_ path: String, skipping skipped: Set<String> = []) -> FolderUsage {
    guard let root = try? OpenFile(path: path), let status = try? root.status() else {
      return .init()
    }
    var total = FolderUsage()
    total.add(status)
    var linked: Set<ino_t> = []
    var open: [(folder: OpenFile, prefix: String, names: [[UInt8]])] = [
      (root, "", (try? root.entries()) ?? [])
    ]
    while let last = open.indices.last {
      guard let entry = open[last].names.popLast() else {
        open.removeLast()
        continue
      }
      let name = String(decoding: entry, as: UTF8.self)
      if !skipped.isEmpty, skipped.contains(open[last].prefix + name) { continue }
      guard let child = try? open[last].folder.child(bytes: entry), let found = try? child.status(),
        found.st_dev == status.st_dev
      else { continue }
      let isDirectory = found.st_mode & S_IFMT == S_IFDIR
      if !isDirectory, found.st_nlink > 1, !linked.insert(found.st_ino).inserted { continue }
      total.add(found)
      if isDirectory, open.count < maximumDepth {
        open.append((child, "\(open[last].prefix)\(name)/", (try? child.entries()) ?? []))
      }
    }
    return total
  }

  private mutating func add(_ status: stat) {
    // Blocks of stat(2) have 512 bytes, whatever the filesystem's are.
    bytes &+= UInt64(max(0, status.st_blocks)) &* 512
    inodes += 1
  }
}
