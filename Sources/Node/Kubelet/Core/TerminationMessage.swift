/// What a container leaves behind to say why it ended. Pure.
enum TerminationMessage {
  /// Bounds of upstream: what is read of the container's file, and of its log instead.
  static let maximumFileBytes = 4096
  static let maximumLogBytes = 2048
  static let maximumLogLines = 80

  /// Holds the last `maximumLogBytes` in any case: a runtime's record has at most 16 KiB.
  static let logTailBytes = 128 * 1024

  /// The end of a container's output.
  ///
  /// - Parameters:
  ///   - tail: the end of its log file.
  ///   - isWhole: whether that is the whole file; otherwise the first line is a part of one.
  static func text(logTail tail: [UInt8], isWhole: Bool) -> String {
    var records = tail[...]
    if !isWhole {
      let newline = records.firstIndex(of: UInt8(ascii: "\n")) ?? records.endIndex
      records = records[newline...].dropFirst()
    }
    let bytes = Array(records)
    let start = LogTail.offset(ofLast: maximumLogLines, size: bytes.count) { offset, count in
      Array(bytes[offset..<(offset + count)])
    }
    var filter = ContainerLogFilter()
    return end(of: filter.filter(bytes[start...]) + filter.finish(), bytes: maximumLogBytes)
  }

  /// Cuts a message to one container's share of the 12 KiB that a pod's messages may have.
  static func share(of message: String, containers: Int) -> String {
    var bytes = Array(message.utf8.prefix(12 * 1024 / max(containers, 1)))
    while String(validating: bytes, as: UTF8.self) == nil { bytes.removeLast() }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// The last bytes as text, beginning with a whole character.
  static func end(of bytes: [UInt8], bytes limit: Int) -> String {
    let last = bytes.suffix(limit)
    let whole = last.count < bytes.count ? last.drop { $0 & 0xC0 == 0x80 } : last
    return String(decoding: whole, as: UTF8.self)
  }
}
