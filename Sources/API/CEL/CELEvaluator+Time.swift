import JSONDocument
import KubernetesCore
import Synchronization

/// What is asked of times and durations.
extension CELEvaluator {
  func time(_ name: String, _ values: [CELValue]) throws(CELError) -> CELValue? {
    if case .duration(let duration)? = values.first {
      switch name {
      case "getHours": return .int(duration.nanoseconds / 3_600_000_000_000)
      case "getMinutes": return .int(duration.nanoseconds / 60_000_000_000)
      case "getSeconds": return .int(duration.nanoseconds / 1_000_000_000)
      case "getMilliseconds": return .int(duration.nanoseconds / 1_000_000)
      default: return nil
      }
    }
    guard case .timestamp(let time)? = values.first else { return nil }
    var shift: Int64 = 0
    if values.count > 1 {
      guard case .string(let zone) = values[1],
        let seconds = Self.offset(ofZone: zone, at: time.seconds)
      else {
        throw CELError(message: "unknown time zone")
      }
      shift = seconds
    }
    let seconds = time.seconds + shift
    let text = Array(Timestamp(milliseconds: seconds * 1000).rfc3339().utf8)
    func number(_ range: Range<Int>) -> Int64 {
      Int64(String(decoding: text[range], as: UTF8.self)) ?? 0
    }
    let (year, month, day) = (number(0..<4), number(5..<7), number(8..<10))
    switch name {
    case "getFullYear": return .int(year)
    case "getMonth": return .int(month - 1)
    case "getDate": return .int(day)
    case "getDayOfMonth": return .int(day - 1)
    case "getDayOfWeek":
      let days = seconds.flooringDivision(by: 86_400)
      return .int(((days + 4) % 7 + 7) % 7)
    case "getDayOfYear":
      let isLeap = year % 4 == 0 && year % 100 != 0 || year % 400 == 0
      let before: [Int64] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334]
      return .int(before[Int(month) - 1] + day - 1 + (isLeap && month > 2 ? 1 : 0))
    case "getHours": return .int(number(11..<13))
    case "getMinutes": return .int(number(14..<16))
    case "getSeconds": return .int(number(17..<19))
    case "getMilliseconds":
      return .int(time.microseconds.flooringDivision(by: 1000) - time.seconds * 1000)
    default: return nil
    }
  }

  /// The clocks of zones that expressions have named; there are some hundreds of names.
  private static let clocks = Mutex<[String: ZoneClock]>([:])

  /// How far a zone is ahead of UTC: one with a name, or an offset such as `-02:30`.
  private static func offset(ofZone zone: String, at seconds: Int64) -> Int64? {
    if zone == "UTC" || zone == "GMT" || zone.isEmpty { return 0 }
    if TimeZoneNames.contains(zone) {
      return clocks.withLock { clocks in
        if let clock = clocks[zone] { return clock.offset(at: seconds) }
        guard let clock = ZoneClock(named: zone) else { return nil }
        clocks[zone] = clock
        return clock.offset(at: seconds)
      }
    }
    var text = Substring(zone)
    let isNegative = text.first == "-"
    if isNegative || text.first == "+" { text.removeFirst() }
    let parts = text.split(separator: ":")
    guard parts.count == 2, let hours = Int64(parts[0]), let minutes = Int64(parts[1]),
      (0..<24).contains(hours), (0..<60).contains(minutes)
    else { return nil }
    return (hours * 3600 + minutes * 60) * (isNegative ? -1 : 1)
  }
}
