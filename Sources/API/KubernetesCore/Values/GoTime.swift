/// How Go reads times in the forms of RFC 3339, for what it says of those that it can't read.
package struct GoTime {
  private static let layout = "2006-01-02T15:04:05Z07:00"
  private static let microLayout = "2006-01-02T15:04:05.000000Z07:00"

  private struct Problem: Error { var text: String }

  private let whole: String
  private let layout: String
  private var rest: Substring

  /// - Parameter isMicro: whether it has six digits behind the seconds.
  /// - Returns: what is wrong with a text that is no time.
  package static func problem(_ text: String, isMicro: Bool) -> String {
    var time = GoTime(
      whole: text, layout: isMicro ? microLayout : layout, rest: text[...])
    do throws(Problem) {
      try time.read(isMicro: isMicro)
    } catch {
      return error.text
    }
    return time.unlike(text[...], "2006").text
  }

  private mutating func read(isMicro: Bool) throws(Problem) {
    let year = try number("2006", digits: 4)
    try skip("-")
    let month = try number("01", in: 1...12, "month")
    try skip("-")
    let day = try number("02")
    try skip("T")
    try number("15", in: 0...23, "hour")
    try skip(":")
    try number("04", in: 0...59, "minute")
    try skip(":")
    try number("05", in: 0...59, "second")
    let digits = rest.dropFirst().prefix(while: Self.isDigit)
    if isMicro {
      guard Self.isPoint(rest.first), digits.count >= 6 else { throw unlike(rest, ".000000") }
      rest = rest.dropFirst(7)
    } else if Self.isPoint(rest.first), !digits.isEmpty {
      rest = rest.dropFirst(1 + digits.count)
    }
    try zone()
    guard rest.isEmpty else { throw wrong("extra text: \(GoFormat.quoted(String(rest)))") }
    guard (1...Timestamp.daysIn(month: month, year: year)).contains(day) else {
      throw wrong("day out of range")
    }
  }

  private mutating func zone() throws(Problem) {
    if rest.hasPrefix("Z") {
      rest = rest.dropFirst()
      return
    }
    let parts = rest.dropFirst().prefix(5).split(separator: ":", omittingEmptySubsequences: false)
    guard "+-".contains(rest.first ?? " "), parts.count == 2,
      parts.allSatisfy({ $0.count == 2 && $0.allSatisfy(Self.isDigit) })
    else { throw unlike(rest, "Z07:00") }
    rest = rest.dropFirst(6)
  }

  private mutating func skip(_ text: String) throws(Problem) {
    guard rest.hasPrefix(text) else { throw unlike(rest, text) }
    rest = rest.dropFirst(text.count)
  }

  @discardableResult
  private mutating func number(
    _ element: String, digits: Int = 2, in range: ClosedRange<Int64>? = nil, _ name: String = ""
  ) throws(Problem) -> Int64 {
    let text = rest.prefix(digits)
    guard text.count == digits, text.allSatisfy(Self.isDigit), let number = Int64(text) else {
      throw unlike(rest, element)
    }
    rest = rest.dropFirst(digits)
    if let range, !range.contains(number) { throw wrong("\(name) out of range") }
    return number
  }

  private func unlike(_ text: Substring, _ element: String) -> Problem {
    Problem(
      text: "parsing time \(GoFormat.quoted(whole)) as \(GoFormat.quoted(layout)): cannot parse "
        + "\(GoFormat.quoted(String(text))) as \(GoFormat.quoted(element))")
  }

  private func wrong(_ text: String) -> Problem {
    Problem(text: "parsing time \(GoFormat.quoted(whole)): \(text)")
  }

  private static func isDigit(_ character: Character) -> Bool { ("0"..."9").contains(character) }

  private static func isPoint(_ character: Character?) -> Bool {
    character == "." || character == ","
  }

  /// Whether a time has six digits behind its seconds.
  package static func hasMicroseconds(_ text: String) -> Bool {
    let fraction = text.utf8.dropFirst("2006-01-02T15:04:05".utf8.count)
    let digits = fraction.dropFirst().prefix {
      (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0)
    }
    return (fraction.first == UInt8(ascii: ".") || fraction.first == UInt8(ascii: ","))
      && digits.count == 6
  }
}
