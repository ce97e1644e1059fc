/// When a CronJob's schedule falls due.
public struct CronTimetable: Sendable, Hashable {
  /// One bit for each number that a field allows.
  private struct Field: Hashable {
    var bits: UInt64 = 0
    /// `*`: the field restricts nothing.
    var isAny = false

    func contains(_ number: Int64) -> Bool { bits >> UInt64(number) & 1 == 1 }
  }

  private enum Rule: Hashable {
    /// Minute, hour, day of the month, month, day of the week.
    case fields([Field])
    case every(seconds: Int64)
  }

  private let rule: Rule

  private static let descriptors = [
    "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0", "@daily": "0 0 * * *", "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
  ]

  /// Nil for what validation refuses.
  public init?(parsing text: String) {
    guard CronSchedule.problem(text) == nil else { return nil }
    if text.hasPrefix("@every ") {
      guard let pause = GoDuration(parsing: String(text.dropFirst("@every ".count))) else {
        return nil
      }
      rule = .every(seconds: max(1, pause.nanoseconds / 1_000_000_000))
      return
    }
    let parts = (Self.descriptors[text] ?? text).split(separator: " ")
    guard parts.count == CronSchedule.bounds.count else { return nil }
    rule = .fields(zip(parts, CronSchedule.bounds).map { Self.field($0, $1) })
  }

  private static func field(_ text: Substring, _ bounds: CronSchedule.Bounds) -> Field {
    var field = Field()
    for range in text.split(separator: ",") {
      let parts = range.split(separator: "/")
      let ends = parts[0].split(separator: "-").map(String.init)
      let step = parts.count > 1 ? max(1, Int(parts[1]) ?? 1) : 1
      var (first, last) = (bounds.minimum, bounds.maximum)
      if ends[0] == "*" || ends[0] == "?" {
        field.isAny = field.isAny || step == 1
      } else {
        first = CronSchedule.number(ends[0], bounds) ?? first
        // A single number with a step goes on to the end.
        if ends.count > 1 {
          last = CronSchedule.number(ends[1], bounds) ?? last
        } else if parts.count == 1 {
          last = first
        }
      }
      for number in stride(from: first, through: last, by: step) {
        field.bits |= 1 << UInt64(number)
      }
    }
    return field
  }

  /// The first time after `time`; nil: none within five years.
  ///
  /// - Parameter offset: how many seconds the local clock is ahead of UTC at a time, given in
  ///   seconds since 1970.
  public func next(after time: Timestamp, offset: (Int64) -> Int64 = { _ in 0 }) -> Timestamp? {
    switch rule {
    case .every(let seconds): return Timestamp(microseconds: (time.seconds + seconds) * 1_000_000)
    case .fields(let fields):
      var moment = (time.seconds.flooringDivision(by: 60) + 1) * 60
      let end = moment + 5 * 366 * 86_400
      while moment < end {
        let ahead = offset(moment)
        let local = moment + ahead
        let day = local.flooringDivision(by: 86_400)
        let second = local - day * 86_400
        if !Self.allows(fields, day: day) {
          moment += 86_400 - second
          // Where clocks were put forward meanwhile, midnight comes sooner.
          let sooner = moment + ahead - offset(moment)
          if sooner < moment, offset(sooner) == offset(moment) { moment = sooner }
        } else if !fields[1].contains(second / 3600) {
          moment += 3600 - second % 3600
        } else if !fields[0].contains(second / 60 % 60) {
          moment += 60
        } else {
          return Timestamp(microseconds: moment * 1_000_000)
        }
      }
      return nil
    }
  }

  private static func allows(_ fields: [Field], day: Int64) -> Bool {
    let date = Timestamp.civil(fromDays: day)
    guard fields[3].contains(date.month) else { return false }
    let (days, weekdays) = (fields[2], fields[4])
    // 1970 began on a Thursday.
    let weekday = (day + 4) - (day + 4).flooringDivision(by: 7) * 7
    let fits = (days.contains(date.day), weekdays.contains(weekday))
    // Where both are restricted, either will do.
    return days.isAny || weekdays.isAny ? fits.0 && fits.1 : fits.0 || fits.1
  }

  /// The last time that is not after `now` but after `earliest`; nil: none.
  public func last(
    after earliest: Timestamp, until now: Timestamp, offset: (Int64) -> Int64 = { _ in 0 }
  ) -> Timestamp? {
    var reach: Int64 = 60
    while true {
      // Looking back further and further finds it without counting all that were missed.
      let start = max(earliest, now.adding(seconds: -reach))
      if var found = next(after: start, offset: offset), found <= now {
        while let later = next(after: found, offset: offset), later <= now { found = later }
        return found
      }
      if start == earliest { return nil }
      reach *= 2
    }
  }
}
