/// The schedules of CronJobs: five fields, or a descriptor.
package enum CronSchedule {
  struct Bounds {
    var minimum: Int
    var maximum: Int
    var names: [String: Int] = [:]
  }

  private static let months = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
  ]
  private static let days = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"]

  static let bounds = [
    Bounds(minimum: 0, maximum: 59), Bounds(minimum: 0, maximum: 23),
    Bounds(minimum: 1, maximum: 31),
    Bounds(
      minimum: 1, maximum: 12,
      names: Dictionary(uniqueKeysWithValues: months.enumerated().map { ($1, $0 + 1) })),
    Bounds(
      minimum: 0, maximum: 6,
      names: Dictionary(uniqueKeysWithValues: days.enumerated().map { ($1, $0) })),
  ]

  private static let descriptors: Set<String> = [
    "@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly",
  ]

  /// What is wrong with a schedule; nil means nothing. How many fields there are is the caller's
  /// to check.
  package static func problem(_ text: String) -> String? {
    if text.hasPrefix("@") {
      if descriptors.contains(text) { return nil }
      let every = "@every "
      guard text.hasPrefix(every) else { return "unrecognized descriptor: \(text)" }
      let pause = String(text.dropFirst(every.count))
      return GoDuration(parsing: pause) != nil
        ? nil
        : "failed to parse duration \(text): time: invalid duration \(GoFormat.quoted(pause))"
    }
    for (field, bounds) in zip(text.split(separator: " "), bounds) {
      for range in field.split(separator: ",") {
        if let problem = problem(inRange: String(range), bounds) { return problem }
      }
    }
    return nil
  }

  private static func problem(inRange text: String, _ bounds: Bounds) -> String? {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    let ends = parts[0].split(separator: "-", omittingEmptySubsequences: false).map(String.init)
    var start = bounds.minimum
    var end = bounds.maximum
    // Whatever comes after a star's hyphen, it stands for the whole range.
    if ends[0] != "*", ends[0] != "?" {
      guard ends.count <= 2 else { return "too many hyphens: \(text)" }
      var numbers: [Int] = []
      for end in ends {
        switch parse(end, bounds) {
        case .success(let number): numbers.append(number)
        case .failure(let problem): return problem.text
        }
      }
      start = numbers[0]
      // A single number with a step goes on to the end.
      if ends.count == 2 || parts.count == 1 { end = numbers[numbers.count - 1] }
    }
    guard parts.count <= 2 else { return "too many slashes: \(text)" }
    if parts.count == 2 {
      switch parse(parts[1], Bounds(minimum: 0, maximum: .max)) {
      case .success(0): return "step of range should be a positive number: \(text)"
      case .success: break
      case .failure(let problem): return problem.text
      }
    }
    if start < bounds.minimum {
      return "beginning of range (\(start)) below minimum (\(bounds.minimum)): \(text)"
    }
    if end > bounds.maximum {
      return "end of range (\(end)) above maximum (\(bounds.maximum)): \(text)"
    }
    return start > end ? "beginning of range (\(start)) beyond end of range (\(end)): \(text)" : nil
  }

  struct Problem: Error { var text: String }

  private static func parse(_ text: String, _ bounds: Bounds) -> Result<Int, Problem> {
    if let named = bounds.names[text.lowercased()] { return .success(named) }
    guard let number = Int(text) else {
      return .failure(
        Problem(
          text: "failed to parse int from \(text): strconv.Atoi: parsing "
            + "\(GoFormat.quoted(text)): invalid syntax"))
    }
    guard number >= 0 else {
      return .failure(Problem(text: "negative number (\(number)) not allowed: \(text)"))
    }
    return .success(number)
  }

  /// A number or a name; nil for anything else.
  static func number(_ text: String, _ bounds: Bounds) -> Int? {
    try? parse(text, bounds).get()
  }
}
