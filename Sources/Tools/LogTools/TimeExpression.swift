import KubernetesCore

/// Parses times as people type them. A time without a zone is UTC.
///
/// - A date with an optional time: `2026-11-23`, `2026-11-23 18:04`, `2026-11-23T18:04:05.5Z`.
/// - A time of day: `18:04`, `today 18:04:05`, `yesterday 18:04`.
/// - Either with a zone: `Z`, `UTC`, `+02`, `+0200` or `-05:30`.
/// - An age: `10m`, `1h30m`, `10 minutes ago`, `an hour ago`, or `now`.
public enum TimeExpression {
  /// For error messages.
  public static let examples: String =
    "10m, \"10 minutes ago\", 18:04, \"2026-01-31 18:04:05\" or 2026-01-31T18:04:05+02:00"

  private static let day: Int64 = 86_400_000
  private static let units: [(names: [Substring], milliseconds: Int64)] = [
    (["ms"], 1), (["s", "sec", "secs", "second", "seconds"], 1_000),
    (["m", "min", "mins", "minute", "minutes"], 60_000),
    (["h", "hr", "hrs", "hour", "hours"], 3_600_000), (["d", "day", "days"], day),
    (["w", "week", "weeks"], 7 * day),
  ]

  /// Returns milliseconds since 1970; nil if `text` is not a time.
  public static func parse(_ text: String, nowMilliseconds now: Int64) -> Int64? {
    if let timestamp = Timestamp(parsing: text) { return timestamp.milliseconds }
    var words = text.lowercased().split(separator: " ")
    if words == ["now"] { return now }
    if words.last == "ago" {
      let age = words.dropLast().map { $0 == "a" || $0 == "an" ? "1" : $0 }.joined()
      return durationMilliseconds(age).map { now - $0 }
    }
    guard let first = words.first else { return nil }
    var midnight: Int64?
    var daysBack: Int64 = 0
    if first == "today" || first == "yesterday" {
      daysBack = words.removeFirst() == "today" ? 0 : 1
    } else if let date = Timestamp(parsing: "\(first.prefix(10))T00:00:00Z") {
      midnight = date.milliseconds
      let rest = first.dropFirst(10)
      guard rest.isEmpty || rest.first == "t" else { return nil }
      words[0] = rest.dropFirst()
      if rest.isEmpty, words.count == 1 { return midnight }
    } else if first.last?.isLetter == true || words.count > 1, !first.contains(":") {
      return durationMilliseconds(words.joined()).map { now - $0 }
    }
    let rest = words.joined()
    let clock = rest.prefix { $0.isNumber || $0 == ":" || $0 == "." }
    guard let time = timeOfDay(clock), let offset = zoneOffset(rest.dropFirst(clock.count)) else {
      return nil
    }
    // "Today" is the current day in the given zone.
    let today = (now + offset) - (now + offset) % day
    return (midnight ?? today - daysBack * day) + time - offset
  }

  /// Parses a sum of numbers with a unit each, such as `1h30m`.
  public static func durationMilliseconds(_ text: String) -> Int64? {
    var rest = Substring(text)
    var total: Int64 = 0
    guard !rest.isEmpty else { return nil }
    while !rest.isEmpty {
      let digits = rest.prefix { $0.isASCII && $0.isNumber }
      let name = rest.dropFirst(digits.count).prefix { $0.isLetter }
      // The bounds keep the sum far from overflow.
      guard let number = Int64(digits), number < 1_000_000_000, total < 1 << 61,
        let unit = units.first(where: { $0.names.contains(name) })
      else { return nil }
      total += number * unit.milliseconds
      rest = rest.dropFirst(digits.count + name.count)
    }
    return total
  }

  /// Formats a time with its zone, such as `2026-11-23 18:04:05.123 UTC`.
  public static func text(_ milliseconds: UInt64) -> String {
    let text = Timestamp(milliseconds: Int64(clamping: milliseconds)).rfc3339Milli()
    return "\(text.prefix(10)) \(text.dropFirst(11).dropLast()) UTC"
  }

  /// Parses `HH:MM`, `HH:MM:SS` or `HH:MM:SS.FRACTION` into milliseconds.
  private static func timeOfDay(_ text: Substring) -> Int64? {
    let halves = text.split(separator: ".", omittingEmptySubsequences: false)
    let parts = halves[0].split(separator: ":", omittingEmptySubsequences: false)
    let numbers = parts.compactMap { Int64($0) }
    guard numbers.count == parts.count, (2...3).contains(parts.count),
      halves.count < parts.count, numbers[0] < 24, numbers.allSatisfy({ $0 < 60 }),
      let fraction = Int64(((halves.count == 2 ? halves[1] : "") + "000").prefix(3))
    else { return nil }
    return (numbers[0] * 3600 + numbers[1] * 60 + (parts.count == 3 ? numbers[2] : 0)) * 1000
      + fraction
  }

  /// Parses a zone into its milliseconds ahead of UTC.
  private static func zoneOffset(_ text: Substring) -> Int64? {
    let zone = text.hasPrefix("utc") || text.hasPrefix("gmt") ? text.dropFirst(3) : text
    if zone.isEmpty || zone == "z" { return 0 }
    let digits = zone.dropFirst().filter { $0 != ":" }
    guard zone.first == "+" || zone.first == "-", (1...4).contains(digits.count),
      digits.allSatisfy(\.isNumber), let number = Int64(digits)
    else { return nil }
    let (hours, minutes) = digits.count > 2 ? (number / 100, number % 100) : (number, 0)
    guard hours < 24, minutes < 60 else { return nil }
    return (hours * 60 + minutes) * 60_000 * (zone.first == "-" ? -1 : 1)
  }
}
