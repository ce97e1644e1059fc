/// The shortest decimal form of a finite number, in the notations of Go's `strconv`. Pure.
struct DecimalDigits {
  private let sign: String
  /// Without leading and trailing zeros; empty for zero.
  private let digits: String
  /// The position of the decimal point, counted from the start of `digits`.
  private let point: Int

  /// - Parameter description: Swift's description of a `Float` or `Double`, such as `-1.5e+20`.
  init(_ description: String) {
    sign = description.hasPrefix("-") ? "-" : ""
    let parts = description.dropFirst(sign.count).split(separator: "e")
    let all = parts[0].filter { $0 != "." }
    let significant = all.drop { $0 == "0" }
    digits = String(significant.reversed().drop { $0 == "0" }.reversed())
    let exponent = parts.dropFirst().first.flatMap { Int($0) } ?? 0
    point = parts[0].prefix { $0 != "." }.count - (all.count - significant.count) + exponent
  }

  /// The format `f`, which has no exponent.
  var fixed: String {
    if digits.isEmpty { return sign + "0" }
    if point <= 0 { return "\(sign)0.\(String(repeating: "0", count: -point))\(digits)" }
    if point < digits.count { return "\(sign)\(digits.prefix(point)).\(digits.dropFirst(point))" }
    return sign + digits + String(repeating: "0", count: point - digits.count)
  }

  /// The format `g`, which has an exponent below 1e-4 and from 1e6.
  var general: String {
    let exponent = point - 1
    guard !digits.isEmpty, exponent < -4 || exponent >= 6 else { return fixed }
    let fraction = digits.count > 1 ? ".\(digits.dropFirst())" : ""
    return "\(sign)\(digits.prefix(1))\(fraction)e\(exponent < 0 ? "-" : "+")"
      + "\(abs(exponent) < 10 ? "0" : "")\(abs(exponent))"
  }
}
