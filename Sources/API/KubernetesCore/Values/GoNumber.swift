/// Floating-point numbers as Go's libraries write them.
package enum GoNumber {
  /// As few digits as tell a number from all others; with an exponent where it is very small or rather large.
  package static func shortest(_ number: Double) -> String {
    guard number.isFinite else { return number.isNaN ? "NaN" : number < 0 ? "-Inf" : "+Inf" }
    let digits = DecimalDigits.shortest(of: number)
    let count = digits.digits.count
    let exponent = digits.point - 1
    guard count > 0, exponent < -4 || exponent > 5 else {
      let (whole, fraction) = digits.plain(places: max(0, count - digits.point))
      return sign(number) + whole + (fraction.isEmpty ? "" : ".\(fraction)")
    }
    let size = String(abs(exponent))
    return sign(number) + digits.text(0..<1) + (count > 1 ? "." + digits.text(1..<count) : "")
      + (exponent < 0 ? "e-" : "e+") + (size.count < 2 ? "0" : "") + size
  }

  package static func fixed(_ number: Double, places: Int) -> String {
    guard let (whole, fraction) = rounded(number, places: places) else { return shortest(number) }
    return sign(number) + whole + (places > 0 ? ".\(fraction)" : "")
  }

  /// With commas between thousands, as English texts have them.
  package static func grouped(_ number: Double, places: Int) -> String {
    guard let (whole, fraction) = rounded(number, places: places) else { return symbol(number) }
    var groups: [Substring] = []
    var rest = Substring(whole)
    while rest.count > 3 {
      groups.insert(rest.suffix(3), at: 0)
      rest = rest.dropLast(3)
    }
    groups.insert(rest, at: 0)
    return (number == 0 ? "" : sign(number)) + groups.joined(separator: ",")
      + (places > 0 ? ".\(fraction)" : "")
  }

  /// One digit before the point and six behind it, e.g. `1.234500×10⁰³`.
  package static func scientific(_ number: Double) -> String {
    guard number.isFinite else {
      let text = symbol(number)
      return String(repeating: " ", count: max(0, 6 - text.count)) + text
    }
    var digits = DecimalDigits.exact(number)
    digits.round(to: 7)
    let exponent = digits.digits.isEmpty ? 0 : digits.point - 1
    let size = String(abs(exponent))
    let raised = ((size.count < 2 ? "0" : "") + size).utf8.map { superscripts[Int($0) - 48] }
    return sign(number) + digits.text(0..<1) + "." + digits.text(1..<7) + "×10"
      + (exponent < 0 ? "⁻" : "") + raised.joined()
  }

  private static let superscripts = ["⁰", "¹", "²", "³", "⁴", "⁵", "⁶", "⁷", "⁸", "⁹"]

  private static func sign(_ number: Double) -> String { number.sign == .minus ? "-" : "" }

  private static func symbol(_ number: Double) -> String {
    number.isNaN ? "NaN" : sign(number) + "∞"
  }

  private static func rounded(_ number: Double, places: Int) -> (whole: String, fraction: String)? {
    guard number.isFinite else { return nil }
    var digits = DecimalDigits.exact(number)
    digits.round(to: digits.point + places)
    return digits.plain(places: places)
  }
}
