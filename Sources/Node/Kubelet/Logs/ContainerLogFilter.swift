import KubernetesCore

/// Turns the bytes of a container's log file into what `kubectl logs` prints.
///
/// CRI runtimes write records such as `2026-01-31T18:04:05.123456789Z stdout F message`; the tag
/// `P` says that the line goes on in the next record, since they cut long ones.
///
/// A pure filter: bytes in, bytes out; an incomplete last line waits for its rest.
struct ContainerLogFilter {
  var timestamps: Bool
  /// Lines before it are dropped. Nil once one came that is not: those that follow are newer.
  var since: Timestamp?
  /// Bytes that may still be put out; nil: no bound.
  var remainingBytes: Int?

  private var pending: [UInt8] = []
  private var continuesLine = false

  /// A line that never ends is put out in pieces of this size.
  static let maximumPendingBytes = 1 << 20

  init(timestamps: Bool = false, since: Timestamp? = nil, limitBytes: Int? = nil) {
    self.timestamps = timestamps
    self.since = since
    remainingBytes = limitBytes
  }

  /// Whether the bound on bytes has been reached.
  var isExhausted: Bool { remainingBytes == 0 }

  mutating func filter(_ bytes: some Sequence<UInt8>) -> [UInt8] {
    var output: [UInt8] = []
    for byte in bytes {
      if byte == UInt8(ascii: "\n") {
        append(pending, to: &output)
        pending.removeAll(keepingCapacity: true)
      } else {
        pending.append(byte)
        if pending.count > Self.maximumPendingBytes {
          append(pending, to: &output)
          pending.removeAll(keepingCapacity: true)
        }
      }
    }
    if let remaining = remainingBytes {
      output = Array(output.prefix(remaining))
      remainingBytes = remaining - output.count
    }
    return output
  }

  /// Pads the fraction of an RFC 3339 time to nine digits. Runtimes drop its trailing zeros.
  private static func fixedWidth(_ time: ArraySlice<UInt8>) -> [UInt8] {
    let (seconds, rest) = (time.prefix(19), time.dropFirst(19))
    guard !rest.isEmpty else { return Array(time) }
    let fraction = rest.first == UInt8(ascii: ".") ? rest.dropFirst() : rest
    let digits = fraction.prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
    let padded = (digits + repeatElement(UInt8(ascii: "0"), count: 9)).prefix(9)
    return Array(seconds) + [UInt8(ascii: ".")] + padded + fraction.dropFirst(digits.count)
  }

  private mutating func append(_ line: [UInt8], to output: inout [UInt8]) {
    // Three blanks end the head; a line without them was not written by a runtime.
    var blanks: [Int] = []
    for (position, byte) in line.enumerated() where byte == UInt8(ascii: " ") {
      blanks.append(position)
      if blanks.count == 3 { break }
    }
    guard blanks.count >= 2 else { return }
    let time = line[..<blanks[0]]
    let tag = line[(blanks[1] + 1)..<(blanks.count > 2 ? blanks[2] : line.count)]
    let message = blanks.count > 2 ? line[(blanks[2] + 1)...] : []
    // Runtimes write times of the machine's own zone.
    if let since, let written = Timestamp(parsing: String(decoding: time, as: UTF8.self)) {
      if written < since { return }
      self.since = nil
    }
    if timestamps, !continuesLine {
      output += Self.fixedWidth(time)
      output.append(UInt8(ascii: " "))
    }
    output += message
    continuesLine = tag.first == UInt8(ascii: "P")
    if !continuesLine { output.append(UInt8(ascii: "\n")) }
  }
}

/// Where the last lines of a file begin.
enum LogTail {
  static func offset(
    ofLast lines: Int, size: Int, read: (_ offset: Int, _ count: Int) throws -> [UInt8]
  ) rethrows -> Int {
    try start(ofLast: lines, size: size, read: read).offset
  }

  /// Reads backwards in blocks. `lines` counts complete lines; partial records of long lines count
  /// one by one, as the runtime wrote them.
  ///
  /// - Returns: also how many lines the file has too few.
  static func start(
    ofLast lines: Int, size: Int, read: (_ offset: Int, _ count: Int) throws -> [UInt8]
  ) rethrows -> (offset: Int, missing: Int) {
    if lines <= 0 { return (size, 0) }
    var found = 0
    var end = size
    while end > 0 {
      let start = max(0, end - 65_536)
      let block = try read(start, end - start)
      for position in block.indices.reversed() where block[position] == UInt8(ascii: "\n") {
        // The file's own last newline ends a line and begins none.
        if start + position + 1 == size { continue }
        found += 1
        if found == lines { return (start + position + 1, 0) }
      }
      end = start
    }
    return (0, size == 0 ? lines : lines - found - 1)
  }
}
