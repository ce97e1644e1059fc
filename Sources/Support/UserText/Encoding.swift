/// A Unicode encoding scheme.
struct Encoding {
  /// The size of a code unit in bytes: 1, 2 or 4.
  let unitSize: Int
  let isBigEndian: Bool

  var name: String { "UTF-\(unitSize * 8)" }

  /// Detects the encoding from the byte order mark or, without one, from the zero bytes of a first
  /// ASCII character (YAML 1.2, section 5.2).
  init(of bytes: [UInt8]) {
    let head: [UInt8?] = (0..<4).map { $0 < bytes.count ? bytes[$0] : nil }
    switch (head[0], head[1], head[2], head[3]) {
    case (0, 0, 0xFE, 0xFF), (0, 0, 0, .some): (unitSize, isBigEndian) = (4, true)
    case (0xFF, 0xFE, 0, 0), (.some, 0, 0, 0): (unitSize, isBigEndian) = (4, false)
    case (0xFE, 0xFF, _, _), (0, .some, _, _): (unitSize, isBigEndian) = (2, true)
    case (0xFF, 0xFE, _, _), (.some, 0, _, _): (unitSize, isBigEndian) = (2, false)
    default: (unitSize, isBigEndian) = (1, false)
    }
  }

  /// Selects UTF-16 if `bytes` start with its byte order mark, else UTF-8.
  init(markedIn bytes: [UInt8]) {
    isBigEndian = bytes.starts(with: [0xFE, 0xFF])
    unitSize = isBigEndian || bytes.starts(with: [0xFF, 0xFE]) ? 2 : 1
  }

  /// Converts to UTF-8, up to the first invalid or incomplete sequence.
  func transcode(_ bytes: [UInt8]) -> (utf8: [UInt8], isValid: Bool) {
    if unitSize == 1, String(validating: bytes, as: UTF8.self) != nil { return (bytes, true) }
    var utf8: [UInt8] = []
    func convert<Source: Unicode.Encoding>(from source: Source.Type) -> Bool {
      let units = stride(from: 0, through: bytes.count - unitSize, by: unitSize).lazy.map {
        Source.CodeUnit(truncatingIfNeeded: unit(of: bytes, at: $0))
      }
      return !Swift.transcode(
        units.makeIterator(), from: source, to: UTF8.self, stoppingOnError: true
      ) { utf8.append($0) }
    }
    let isValid =
      switch unitSize {
      case 1: convert(from: UTF8.self)
      case 2: convert(from: UTF16.self)
      default: convert(from: UTF32.self)
      }
    return (utf8, isValid && bytes.count.isMultiple(of: unitSize))
  }

  private func unit(of bytes: [UInt8], at offset: Int) -> UInt32 {
    (0..<unitSize).reduce(0) {
      $0 << 8 | UInt32(bytes[offset + (isBigEndian ? $1 : unitSize - 1 - $1)])
    }
  }
}
