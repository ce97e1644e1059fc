import JSONDocument

/// One line of a container's log file, in CRI's format or that of Docker's `json-file` driver.
struct ContainerLogRecord {
  /// An RFC 3339 time, as the runtime wrote it.
  var time: ArraySlice<UInt8>
  /// The container's output, without a final newline.
  var message: ArraySlice<UInt8>
  /// Whether the container's line continues in the next record.
  var isPartial: Bool

  /// Parses a line without its newline. Returns nil if it has neither format.
  static func parse(_ line: [UInt8]) -> Self? {
    line.first == UInt8(ascii: "{") ? parseDocker(line) : parseCRI(line)
  }

  /// Parses `TIME STREAM TAGS MESSAGE`.
  private static func parseCRI(_ line: [UInt8]) -> Self? {
    let fields = line.split(
      separator: UInt8(ascii: " "), maxSplits: 3, omittingEmptySubsequences: false)
    guard fields.count >= 3 else { return nil }
    return Self(
      time: fields[0], message: fields.count > 3 ? fields[3] : [],
      isPartial: fields[2].first == UInt8(ascii: "P"))
  }

  /// Parses `{"log":"MESSAGE\n","stream":"STREAM","time":"TIME"}`.
  private static func parseDocker(_ line: [UInt8]) -> Self? {
    guard let json = try? JSONValue(parsing: line), let time = json["time"]?.stringValue,
      let text = json["log"]?.stringValue?.utf8, let last = text.last
    else { return nil }
    let isPartial = last != UInt8(ascii: "\n")
    return Self(
      time: ArraySlice(time.utf8), message: Array(text).dropLast(isPartial ? 0 : 1),
      isPartial: isPartial)
  }
}
