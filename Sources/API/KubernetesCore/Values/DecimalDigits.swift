/// A positive number in decimal.
struct DecimalDigits: Sendable, Hashable {
  /// Without zeros in front or behind; empty for zero.
  private(set) var digits: [UInt8]
  /// How many of them stand in front of the point. Negative where zeros follow it first.
  private(set) var point: Int

  private init(_ digits: [UInt8], point: Int) {
    let zeros = digits.prefix { $0 == 0 }.count
    var rest = Array(digits.dropFirst(zeros))
    while rest.last == 0 { rest.removeLast() }
    self.digits = rest
    self.point = rest.isEmpty ? 0 : point - zeros
  }

  /// The fewest digits that tell a finite number from all others.
  static func shortest(of number: Double) -> DecimalDigits {
    let parts = number.magnitude.description.split(separator: "e")
    let mantissa = parts[0].split(separator: ".")
    let digits = mantissa.joined().utf8.map { $0 - 48 }
    let exponent = parts.count > 1 ? Int(parts[1]) ?? 0 : 0
    return DecimalDigits(digits, point: mantissa[0].count + exponent)
  }

  /// All digits of a finite number: there are finitely many.
  static func exact(_ number: Double) -> DecimalDigits {
    guard number != 0 else { return DecimalDigits([], point: 0) }
    let bits = number.magnitude.bitPattern
    let isNormal = bits >> 52 > 0
    let significand = bits & (1 << 52 - 1) | (isNormal ? 1 << 52 : 0)
    let exponent = Int(max(1, bits >> 52)) - 1075
    // Groups of nine digits, the last one first. A half is five tenths.
    var groups = [significand % 1_000_000_000, significand / 1_000_000_000]
    let factor: UInt64 = exponent < 0 ? 5 : 2
    for _ in 0..<abs(exponent) {
      var carry: UInt64 = 0
      for index in groups.indices {
        let product = groups[index] * factor + carry
        groups[index] = product % 1_000_000_000
        carry = product / 1_000_000_000
      }
      if carry > 0 { groups.append(carry) }
    }
    var digits: [UInt8] = []
    for group in groups.reversed() {
      let text = Array(String(group).utf8)
      digits += Array(repeating: 0, count: 9 - text.count) + text.map { $0 - 48 }
    }
    return DecimalDigits(digits, point: digits.count + min(0, exponent))
  }

  /// Keeps so many digits, to the nearest number; of two that are equally near to the even one.
  mutating func round(to count: Int) {
    guard count < digits.count else { return }
    guard count >= 0 else {
      self = DecimalDigits([], point: 0)
      return
    }
    let isEven = count == 0 || digits[count - 1] % 2 == 0
    let isUp = digits[count] > 5 || digits[count] == 5 && (count + 1 < digits.count || !isEven)
    var kept = Array(digits[..<count])
    guard isUp else {
      self = DecimalDigits(kept, point: point)
      return
    }
    var index = count - 1
    while index >= 0, kept[index] == 9 {
      kept[index] = 0
      index -= 1
    }
    if index >= 0 {
      kept[index] += 1
      self = DecimalDigits(kept, point: point)
    } else {
      self = DecimalDigits([1] + kept, point: point + 1)
    }
  }

  /// The digits from one place to another, where the first one before the point is at 0.
  func text(_ places: Range<Int>) -> String {
    String(
      decoding: places.map { place in
        digits.indices.contains(place) ? digits[place] + 48 : UInt8(ascii: "0")
      }, as: UTF8.self)
  }

  /// Without an exponent.
  ///
  /// - Parameter places: how many digits follow the point.
  func plain(places: Int) -> (whole: String, fraction: String) {
    (point > 0 ? text(0..<point) : "0", text(point..<point + places))
  }
}
