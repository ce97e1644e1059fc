extension Quantity {
  public init?(parsing text: String) {
    guard case .success(let quantity) = Self.parse(text) else { return nil }
    self = quantity
  }

  private static func isDigit(_ byte: UInt8) -> Bool {
    (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
  }

  /// Reads a quantity; more digits than billionths are rounded up, too large ones are capped.
  public static func parse(_ text: String) -> Result<Quantity, Problem> {
    if let quantity = simple(text) { return .success(quantity) }
    return Parts.read(text).map(\.quantity)
  }

  /// What most texts are: a whole number of a few digits, and one of the usual suffixes.
  private static func simple(_ text: String) -> Quantity? {
    var number: Int128 = 0
    var digits = 0
    var suffix: UInt32 = 0
    for byte in text.utf8 {
      if suffix == 0, isDigit(byte) {
        number = number * 10 + Int128(byte - UInt8(ascii: "0"))
        digits += 1
      } else {
        guard byte > 0x20 else { return nil }
        suffix = suffix << 8 | UInt32(byte)
      }
      // More digits may be too large a number, and no suffix has more letters.
      guard digits <= 15, suffix <= 0xFFFF else { return nil }
    }
    guard digits > 0 else { return nil }
    func of(_ letter: Unicode.Scalar) -> UInt32 { letter.value }
    switch suffix {
    case 0: return Quantity(nano: number * unit, format: .decimal)
    case of("m"): return Quantity(nano: number * 1_000_000, format: .decimal)
    case of("k"): return Quantity(nano: number * 1000 * unit, format: .decimal)
    case of("M"): return Quantity(nano: number * 1_000_000 * unit, format: .decimal)
    case of("G"): return Quantity(nano: number * 1_000_000_000 * unit, format: .decimal)
    case of("K") << 8 | of("i"): return Quantity(nano: number * unit << 10, format: .binary)
    case of("M") << 8 | of("i"): return Quantity(nano: number * unit << 20, format: .binary)
    case of("G") << 8 | of("i"): return Quantity(nano: number * unit << 30, format: .binary)
    default: return nil
    }
  }

  /// What a quantity's text consists of.
  struct Parts {
    var isNegative = false
    /// Those before the point, less zeros that lead, and those after it.
    var whole: ArraySlice<UInt8> = []
    var fraction: ArraySlice<UInt8> = []
    var scale: Scale

    var digits: [UInt8] { Array(whole + fraction) }
    /// The power of ten that the digits are multiplied with; that of the suffix is left out where it is
    /// one of 1024.
    var exponent: Int { (scale.base == 2 ? 0 : scale.exponent) - fraction.count }

    var quantity: Quantity {
      let nano = magnitude(whole + fraction, fractionDigits: fraction.count, scale: scale)
      return Quantity(nano: isNegative ? -nano : nano, format: scale.format)
    }

    /// Whether upstream finds the text good enough to keep it: it looks at the last digits and the
    /// suffix alone, and only where the amount fits into 64 bits for sure.
    var isCanonical: Bool {
      guard !whole.isEmpty else { return false }
      if scale.base == 2 {
        let room = 14 - whole.count - scale.exponent * 3 / 10
        guard fraction.isEmpty, room >= 0 else { return false }
        return Int(String(decoding: whole, as: UTF8.self)).map { $0 % 8 != 0 } ?? false
      }
      guard whole.count + fraction.count <= 18, exponent >= -9, exponent % 3 == 0 else {
        return false
      }
      return !(whole + fraction).suffix(3).elementsEqual("000".utf8)
    }

    static func read(_ text: String) -> Result<Parts, Problem> {
      let bytes = Array(text.utf8)
      var position = 0
      var isNegative = false
      guard let first = bytes.first else { return .failure(.format) }
      if first == UInt8(ascii: "-") || first == UInt8(ascii: "+") {
        isNegative = first == UInt8(ascii: "-")
        position = 1
      }
      let whole = bytes[position...].prefix(while: isDigit)
      position += whole.count
      var fraction: ArraySlice<UInt8> = []
      if position < bytes.count, bytes[position] == UInt8(ascii: ".") {
        position += 1
        fraction = bytes[position...].prefix(while: isDigit)
        position += fraction.count
      }
      let suffix = bytes[position...]
      let letters = suffix.prefix { "eEinumkKMGTP".utf8.contains($0) }
      var rest = suffix.dropFirst(letters.count)
      if let sign = rest.first, sign == UInt8(ascii: "-") || sign == UInt8(ascii: "+") {
        rest = rest.dropFirst()
      }
      guard rest.allSatisfy(isDigit) else { return .failure(.format) }
      guard let scale = Quantity.scale(of: String(decoding: suffix, as: UTF8.self)) else {
        return .failure(.suffix)
      }
      // Without digits it is zero, as long as what stands for them makes sense.
      return .success(
        Parts(
          isNegative: isNegative, whole: whole.drop { $0 == UInt8(ascii: "0") },
          fraction: fraction, scale: scale))
    }
  }

  struct Scale {
    var format: Format
    var base: Int128
    var exponent: Int
  }

  private static func scale(of suffix: String) -> Scale? {
    switch suffix {
    case "": return Scale(format: .decimal, base: 10, exponent: 0)
    case "n": return Scale(format: .decimal, base: 10, exponent: -9)
    case "u": return Scale(format: .decimal, base: 10, exponent: -6)
    case "m": return Scale(format: .decimal, base: 10, exponent: -3)
    case "k": return Scale(format: .decimal, base: 10, exponent: 3)
    case "M": return Scale(format: .decimal, base: 10, exponent: 6)
    case "G": return Scale(format: .decimal, base: 10, exponent: 9)
    case "T": return Scale(format: .decimal, base: 10, exponent: 12)
    case "P": return Scale(format: .decimal, base: 10, exponent: 15)
    case "E": return Scale(format: .decimal, base: 10, exponent: 18)
    case "Ki": return Scale(format: .binary, base: 2, exponent: 10)
    case "Mi": return Scale(format: .binary, base: 2, exponent: 20)
    case "Gi": return Scale(format: .binary, base: 2, exponent: 30)
    case "Ti": return Scale(format: .binary, base: 2, exponent: 40)
    case "Pi": return Scale(format: .binary, base: 2, exponent: 50)
    case "Ei": return Scale(format: .binary, base: 2, exponent: 60)
    default:
      guard let letter = suffix.utf8.first,
        letter == UInt8(ascii: "e") || letter == UInt8(ascii: "E"),
        let exponent = Int(suffix.dropFirst())
      else { return nil }
      // Beyond any number of digits that a text may have, and small enough to be added to one.
      let bound = 1 << 40
      return Scale(format: .exponent, base: 10, exponent: min(max(exponent, -bound), bound))
    }
  }

  /// Billionths of the digits, capped at the maximum, rounded up.
  private static func magnitude(
    _ digits: ArraySlice<UInt8>, fractionDigits: Int, scale: Scale
  ) -> Int128 {
    var digits = digits.drop { $0 == UInt8(ascii: "0") }
    if digits.isEmpty { return 0 }
    // The value is digits * 10^(power) * binary.
    var power = 9 - fractionDigits
    var binary: Int128 = 1
    if scale.base == 2 {
      binary = Int128(1) << scale.exponent
    } else {
      power = max(min(power + scale.exponent, 100_000), -100_000)
    }
    var lost = false
    while digits.count > 30 {
      if digits.last != UInt8(ascii: "0") { lost = true }
      digits = digits.dropLast()
      power += 1
    }
    var value: Int128 = 0
    for byte in digits { value = value * 10 + Int128(byte - UInt8(ascii: "0")) }
    // Multiplying by the binary unit first keeps fractions such as 0.5Ki exact.
    var (product, overflow) = value.multipliedReportingOverflow(by: binary)
    if overflow {
      // Only amounts beyond the maximum, or ones with more digits than it has, come here.
      while overflow, power < 0 {
        if value % 10 != 0 { lost = true }
        value /= 10
        power += 1
        (product, overflow) = value.multipliedReportingOverflow(by: binary)
      }
      if overflow { return maximum }
    }
    while power > 0 {
      (product, overflow) = product.multipliedReportingOverflow(by: 10)
      if overflow || product > maximum { return maximum }
      power -= 1
    }
    while power < 0, product > 0 {
      if product % 10 != 0 { lost = true }
      product /= 10
      power += 1
    }
    if lost { product += 1 }
    return min(product, maximum)
  }

  /// A number that JSON has with a fraction or an exponent, as a quantity. A whole one was most
  /// likely written with an exponent, and keeps one; nil where it is too large to tell.
  package static func text(of number: Double) -> String? {
    guard let whole = Int64(exactly: number) else { return nil }
    return Quantity(whole, format: .exponent).description
  }

  /// The canonical form: no fraction, the largest suffix that keeps it exact.
  public var description: String {
    if nano == 0 { return "0" }
    var format = format
    if format == .binary, !isInteger || abs(nano) < 1024 * Self.unit { format = .decimal }
    let sign = nano < 0 ? "-" : ""
    if format == .binary {
      var amount = abs(nano) / Self.unit
      var step = 0
      while amount % 1024 == 0, step < 6 {
        amount /= 1024
        step += 1
      }
      return sign + String(amount) + ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"][step]
    }
    var amount = abs(nano)
    var step = 0
    while amount % 1000 == 0, step < 9 {
      amount /= 1000
      step += 1
    }
    if format == .exponent {
      let exponent = step * 3 - 9
      return sign + String(amount) + (exponent == 0 ? "" : "e\(exponent)")
    }
    return sign + String(amount) + ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"][step]
  }
}
