// Which text a quantity that came in is written with.
extension Quantity {
  /// What upstream writes of a quantity that it has read: the text itself where that looks canonical
  /// to it, else the largest suffix that keeps the amount exact, without a fraction.
  ///
  /// - Parameter places: decimal places that stay; what is beyond them is rounded up.
  package static func canonicalText(of text: String, places: Int = 9) -> Result<String, Problem> {
    if places >= 3, text.utf8.withContiguousStorageIfAvailable(isPlainlyCanonical) == true {
      return .success(text)
    }
    return parsedCanonicalText(of: text, places: places)
  }

  /// Recognizes the usual canonical forms, such as `2`, `100m` and `128Mi`; false proves nothing.
  private static func isPlainlyCanonical(_ bytes: UnsafeBufferPointer<UInt8>) -> Bool {
    let zero = UInt8(ascii: "0")
    var (number, end) = (0, 0)
    while end < min(bytes.count, 6), bytes[end] &- zero < 10 {
      number = number * 10 + Int(bytes[end] - zero)
      end += 1
    }
    guard end > 0, bytes[0] != zero else { return false }
    switch bytes.count - end {
    case 0: return number % 1000 != 0
    case 1: return "mkMG".utf8.contains(bytes[end]) && number % 1000 != 0
    case 2:
      return "KMG".utf8.contains(bytes[end]) && bytes[end + 1] == UInt8(ascii: "i")
        && number % 1024 != 0
    default: return false
    }
  }

  /// The same as `canonicalText`, for any text.
  static func parsedCanonicalText(of text: String, places: Int) -> Result<String, Problem> {
    let parts: Parts
    switch Parts.read(text) {
    case .success(let read): parts = read
    case .failure(let problem): return .failure(problem)
    }
    if parts.isCanonical, parts.scale.base == 2 || parts.exponent >= -places {
      return .success(text)
    }
    if parts.scale.base == 2 {
      var amount = parts.quantity
      var unit: Int128 = 1
      for _ in places..<9 { unit *= 10 }
      let excess = amount.nano % unit
      if excess != 0 { amount.nano += amount.isNegative ? -unit - excess : unit - excess }
      return .success(amount.description)
    }
    var decimal = Decimal(digits: parts.digits, exponent: parts.exponent)
    decimal.round(toPlaces: places)
    let sign = parts.isNegative && !decimal.isZero ? "-" : ""
    return .success(sign + decimal.text(parts.scale.format))
  }

  /// Digits times a power of ten: as large as any text makes it.
  private struct Decimal {
    var digits: [UInt8]
    var exponent: Int

    init(digits: some Sequence<UInt8>, exponent: Int) {
      self.digits = Array(digits.drop { $0 == UInt8(ascii: "0") })
      self.exponent = exponent
    }

    var isZero: Bool { digits.isEmpty }

    /// Rounds away from zero.
    mutating func round(toPlaces places: Int) {
      let excess = -places - exponent
      guard excess > 0, !isZero else { return }
      let isExact = digits.suffix(excess).allSatisfy { $0 == UInt8(ascii: "0") }
      digits.removeLast(min(excess, digits.count))
      exponent = -places
      if !isExact { increment() }
    }

    private mutating func increment() {
      var position = digits.count - 1
      while position >= 0, digits[position] == UInt8(ascii: "9") {
        digits[position] = UInt8(ascii: "0")
        position -= 1
      }
      if position < 0 { digits.insert(UInt8(ascii: "1"), at: 0) } else { digits[position] += 1 }
    }

    /// A whole number with an exponent that is a multiple of three.
    func text(_ format: Format) -> String {
      guard !isZero else { return "0" }
      var digits = digits
      var exponent = exponent
      while digits.last == UInt8(ascii: "0") {
        digits.removeLast()
        exponent += 1
      }
      while exponent % 3 != 0 {
        digits.append(UInt8(ascii: "0"))
        exponent -= 1
      }
      let number = String(decoding: digits, as: UTF8.self)
      if format == .exponent { return number + (exponent == 0 ? "" : "e\(exponent)") }
      let suffixes = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"]
      let step = exponent / 3 + 3
      return number + (suffixes.indices.contains(step) ? suffixes[step] : "")
    }
  }
}
