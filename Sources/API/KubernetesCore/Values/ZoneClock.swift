#if canImport(Glibc)
  import Glibc
#else
  import Darwin
#endif

/// How far the local clock of a time zone is ahead of UTC, from the system's zone files (RFC 9636).
public struct ZoneClock: Sendable, Equatable {
  public static let utc = ZoneClock(times: [], offsets: [0])

  /// Seconds since 1970 at which the clock is changed.
  private let times: [Int64]
  /// Seconds ahead of UTC: before the first change, then after each one.
  private let offsets: [Int64]

  private init(times: [Int64], offsets: [Int64]) {
    self.times = times
    self.offsets = offsets
  }

  /// Nil where the system has no such zone.
  public init?(named name: String) {
    guard !name.contains(".."), let bytes = Self.read("/usr/share/zoneinfo/\(name)") else {
      return nil
    }
    self.init(bytes)
  }

  /// Reads the 64-bit part of a zone file. Files list the changes until 2037; after the last one the
  /// clock stays as it is.
  public init?(_ bytes: [UInt8]) {
    func number(_ position: Int, _ width: Int) -> Int64 {
      let bits = bytes[position..<position + width].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
      return width == 4 ? Int64(Int32(truncatingIfNeeded: bits)) : Int64(bitPattern: bits)
    }
    /// Counts of the header at `start`: UTC and standard indicators, leap seconds, times, types,
    /// letters.
    func counts(_ start: Int) -> [Int]? {
      guard bytes.count >= start + 44, Array(bytes[start..<start + 4]) == Array("TZif".utf8) else {
        return nil
      }
      let counts = (0..<6).map { Int(number(start + 20 + 4 * $0, 4)) }
      return counts.allSatisfy { (0...1_000_000).contains($0) } ? counts : nil
    }
    func length(_ counts: [Int], _ width: Int) -> Int {
      counts[3] * (width + 1) + counts[4] * 6 + counts[5] + counts[2] * (width + 4) + counts[1]
        + counts[0]
    }
    guard let old = counts(0) else { return nil }
    let start = 44 + length(old, 4)
    guard let new = counts(start), new[4] > 0, bytes.count >= start + 44 + length(new, 8) else {
      return nil
    }
    let (timeCount, typeCount, body) = (new[3], new[4], start + 44)
    let types = body + timeCount * 9
    let ahead = (0..<typeCount).map { number(types + 6 * $0, 4) }
    let indexes = (0..<timeCount).map { Int(bytes[body + timeCount * 8 + $0]) }
    guard indexes.allSatisfy({ $0 < typeCount }) else { return nil }
    times = (0..<timeCount).map { number(body + 8 * $0, 8) }
    offsets = [ahead[0]] + indexes.map { ahead[$0] }
  }

  public func offset(at seconds: Int64) -> Int64 {
    var (low, high) = (0, times.count)
    while low < high {
      let middle = (low + high) / 2
      if times[middle] <= seconds { low = middle + 1 } else { high = middle }
    }
    return offsets[low]
  }

  private static func read(_ path: String) -> [UInt8]? {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return nil }
    defer { close(file) }
    // Zone files have a few kilobytes.
    let capacity = 1 << 20
    let bytes = [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
      while count < capacity, let base = buffer.baseAddress {
        let read = Self.readSome(file, base + count, capacity - count)
        guard read > 0 else { break }
        count += read
      }
    }
    return bytes.isEmpty ? nil : bytes
  }

  private static func readSome(_ file: Int32, _ to: UnsafeMutablePointer<UInt8>, _ count: Int)
    -> Int
  {
    #if canImport(Glibc)
      Glibc.read(file, to, count)
    #else
      Darwin.read(file, to, count)
    #endif
  }
}
