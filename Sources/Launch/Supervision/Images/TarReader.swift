import Foundation

/// Reads the small files of an uncompressed tar archive, and seeks past the others.
struct TarReader {
  private static let blockBytes: Int = 512
  private static let maximumFileBytes: Int = 4 << 20
  private static let maximumFiles: Int = 100_000

  private let file: FileHandle
  private var entries: [String: (offset: UInt64, size: Int)] = [:]

  /// Returns nil unless the archive is complete and has octal sizes, which end at 8 GiB.
  init?(path: String) {
    guard let file = FileHandle(forReadingAtPath: path) else { return nil }
    self.file = file
    var offset: UInt64 = 0
    for _ in 0..<Self.maximumFiles {
      guard let header = read(Self.blockBytes, at: offset) else { break }
      func field(_ range: Range<Int>) -> String {
        String(decoding: header[range].prefix { $0 != 0 }, as: UTF8.self)
      }
      if header.allSatisfy({ $0 == 0 }) { return }
      guard let size = Int(field(124..<136).filter { $0 != " " }, radix: 8), size >= 0 else {
        break
      }
      offset += UInt64(Self.blockBytes)
      entries[String(field(0..<100).trimmingPrefix("./"))] = (offset, size)
      offset += UInt64((size + Self.blockBytes - 1) / Self.blockBytes * Self.blockBytes)
    }
    return nil
  }

  /// Returns nil for a missing or large file.
  func contents(of name: String) -> [UInt8]? {
    guard let entry = entries[name], entry.size <= Self.maximumFileBytes else { return nil }
    return read(entry.size, at: entry.offset)
  }

  private func read(_ count: Int, at offset: UInt64) -> [UInt8]? {
    var bytes = [UInt8](repeating: 0, count: count)
    return pread(file.fileDescriptor, &bytes, count, off_t(offset)) == count ? bytes : nil
  }
}
