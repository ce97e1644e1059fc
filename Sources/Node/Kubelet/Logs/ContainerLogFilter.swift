import KubernetesCore

/// Turns the bytes of a container's log file into what `kubectl logs` prints.
///
/// CRI runtimes write records such as `2026-01-31T18:04:05.123456789Z stdout F message`; the tag
/// `P` says that the line goes on in the next record, since they cut long ones.
///
/// A pure filter: bytes in, bytes out; an incomplete last line waits for its rest.
struct ContainerLogFilter {
  var timestamps: Bool
  /// Lines before it are dropped.
  var since: Timestamp?
  /// Bytes that may still be put out; nil: no bound.
  var remainingBytes: Int?
  /// Records that may still be read; nil for no limit.
  var remainingRecords: Int?

  private var pending: [UInt8] = []
  private var continuesLine = false

  /// A line that never ends is put out in pieces of this size.
  static let maximumPendingBytes = 1 << 20

  init(timestamps: Bool = false, since: Timestamp? = nil, limitBytes: Int? = nil) {
    self.timestamps = timestamps
    self.since = since
    remainingBytes = limitBytes
  }

  /// Whether the bound on bytes or records has been reached.
  var isExhausted: Bool { remainingBytes == 0 || remainingRecords == 0 }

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
    return limited(output)
  }

  /// Returns the output of a last record that lacks its newline.
  mutating func finish() -> [UInt8] {
    var output: [UInt8] = []
    append(exchange(&pending, with: []), to: &output)
    return limited(output.last == UInt8(ascii: "\n") ? output.dropLast() : output)
  }

  private mutating func limited(_ output: [UInt8]) -> [UInt8] {
    guard let remaining = remainingBytes else { return output }
    remainingBytes = max(remaining - output.count, 0)
    return Array(output.prefix(remaining))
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
    guard remainingRecords != 0 else { return }
    remainingRecords? -= 1
    guard let record = ContainerLogRecord.parse(line) else { return }
    // Runtimes write times of the machine's own zone.
    if let since, let written = Timestamp(parsing: String(decoding: record.time, as: UTF8.self)) {
      if written < since { return }
    }
    if timestamps, !continuesLine {
      output += Self.fixedWidth(record.time)
      output.append(UInt8(ascii: " "))
    }
    output += record.message
    continuesLine = record.isPartial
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
    var found = 0
    var end = size
    while end > 0 {
      let start = max(0, end - 65_536)
      let block = try read(start, end - start)
      for position in block.indices.reversed() where block[position] == UInt8(ascii: "\n") {
        if found >= lines { return (start + position + 1, 0) }
        found += 1
      }
      end = start
    }
    return (0, lines - found)
  }
}
