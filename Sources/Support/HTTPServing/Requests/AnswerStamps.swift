import Glibc
import NIOCore

/// What each answer says of itself besides its content: when it was given, and an id by which who asked can
/// tell it from others. Of one event loop.
final class AnswerStamps {
  private static let days = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
  private static let months = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
  ]

  private var second = time_t.min
  private var text = ""
  /// Two sequences whose pairs never come again. To ask the system for random numbers each time would take
  /// longer than all the rest of an id, which is no secret.
  private var state = (UInt64.random(in: 0 ... .max), UInt64.random(in: 0 ... .max))

  /// Both as a head of HTTP/2 has them, the id at the end.
  private var fields: [UInt8] = []
  private static let idLength = 36

  /// The present time as HTTP has it (RFC 9110, section 5.6.7); made once a second.
  var date: String {
    lookAtClock()
    return text
  }

  /// A version 4 UUID.
  func id() -> String {
    let (high, low) = next()
    return String(unsafeUninitializedCapacity: Self.idLength) { text in
      Self.writeID(high, low, to: UnsafeMutableRawBufferPointer(text))
      return Self.idLength
    }
  }

  /// Writes 128 bits as the 36 characters of a version 4 UUID.
  private static func writeID(
    _ high: UInt64, _ low: UInt64, to text: UnsafeMutableRawBufferPointer
  ) {
    let (high, low) = (high & ~0xF000 | 0x4000, low & ~(3 << 62) | 1 << 63)
    var offset = 0
    for index in 0..<32 {
      if index == 8 || index == 12 || index == 16 || index == 20 {
        text[offset] = UInt8(ascii: "-")
        offset += 1
      }
      let word = index < 16 ? high : low
      let digit = UInt8(truncatingIfNeeded: word &>> UInt64(60 - index % 16 * 4)) & 15
      text[offset] = digit + (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10)
      offset += 1
    }
  }

  private func lookAtClock() {
    var now = timespec()
    // Good to some milliseconds, and a fraction of the effort.
    clock_gettime(CLOCK_REALTIME_COARSE, &now)
    guard now.tv_sec != second else { return }
    second = now.tv_sec
    text = Self.date(second)
    // Literals that neither side keeps, and that are not compressed (RFC 7541, section 6.2.2): `date` by its
    // number of 33, which takes a byte more than fits beside the mark, and `audit-id` by its name.
    fields = [0x0F, UInt8(33 - 0x0F), UInt8(text.utf8.count)] + Array(text.utf8)
    fields += [0, 8] + Array("audit-id".utf8) + [UInt8(Self.idLength)]
    fields += Array(repeating: 0, count: Self.idLength)
  }

  private func next() -> (UInt64, UInt64) {
    state.0 &+= 0x9E37_79B9_7F4A_7C15
    state.1 &+= 0x9E37_79B9_7F4A_7C15
    return (Self.mixed(state.0), Self.mixed(state.1))
  }

  /// Adds the time and an id to a head of HTTP/2 that is encoded: the library would take longer for them than for
  /// all the rest of it.
  ///
  /// - Parameter room: how much else the result is to have room for.
  /// - Returns: nil where the frame is no whole head, or would be too long.
  func stamped(_ frame: ByteBuffer, room: Int) -> ByteBuffer? {
    // A frame begins with its length in three bytes, its type and its flags (RFC 9113, section 4.1).
    guard let start = frame.getInteger(at: frame.readerIndex, as: UInt32.self),
      let flags = frame.getInteger(at: frame.readerIndex + 4, as: UInt8.self)
    else { return nil }
    lookAtClock()
    let length = Int(start >> 8) + fields.count
    let (headers, endsHeaders): (UInt32, UInt8) = (1, 4)
    guard start & 0xFF == headers, flags & endsHeaders != 0, length <= 1 << 14 else { return nil }
    let (high, low) = next()
    fields.withUnsafeMutableBytes { bytes in
      Self.writeID(
        high, low, to: UnsafeMutableRawBufferPointer(rebasing: bytes.suffix(Self.idLength)))
    }
    var result = ByteBuffer()
    result.reserveCapacity(frame.readableBytes + fields.count + room)
    result.writeImmutableBuffer(frame)
    result.writeBytes(fields)
    result.setInteger(UInt32(length) << 8 | headers, at: 0)
    return result
  }

  /// The finalizer of SplitMix64: each number has one of its own.
  private static func mixed(_ number: UInt64) -> UInt64 {
    var mixed = (number ^ number >> 30) &* 0xBF58_476D_1CE4_E5B9
    mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
    return mixed ^ mixed >> 31
  }

  /// - Parameter seconds: since 1970.
  static func date(_ seconds: time_t) -> String {
    var seconds = seconds
    var parts = tm()
    gmtime_r(&seconds, &parts)
    func two(_ number: Int32) -> String { number < 10 ? "0\(number)" : "\(number)" }
    let day = "\(days[Int(parts.tm_wday)]), \(two(parts.tm_mday)) \(months[Int(parts.tm_mon)])"
    let time = "\(two(parts.tm_hour)):\(two(parts.tm_min)):\(two(parts.tm_sec))"
    return "\(day) \(parts.tm_year + 1900) \(time) GMT"
  }
}
