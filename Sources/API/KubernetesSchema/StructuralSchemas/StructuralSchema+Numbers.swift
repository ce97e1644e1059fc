import JSONDocument

/// Bounds of numbers. Those of a whole number are taken as whole numbers, too.
extension StructuralSchema {
  func checkNumber(
    _ value: JSONValue, _ format: String, _ path: String, _ field: String, _ base: String,
    _ outcome: inout Outcome
  ) {
    if types == ["integer"], let range = ValueFormat.range(ofIntegers: format) {
      let isInside =
        switch value {
        case .int(let number): range.contains(Double(number))
        case .double(let number):
          number == number.rounded() && range.contains(number) && Int64(exactly: number) != nil
        default: false
        }
      if !isInside {
        let kind =
          ["int32", "int64", "uint32", "uint64"].contains(format)
          ? "with format \(format)" : "(default format)"
        outcome.errors.append(
          .invalid(
            place(base, ""), "", "Checked value must be of type integer \(kind) in \(path)"))
      }
    }
    switch value {
    case .int(let number): check(number, path, field, &outcome)
    case .double(let number): check(number, path, field, &outcome)
    default: break
    }
  }

  private func check<Number: BoundedNumber>(
    _ number: Number, _ path: String, _ field: String, _ outcome: inout Outcome
  ) {
    func invalid(_ text: String, _ bound: Number) {
      outcome.errors.append(
        .invalid(field, number.json, "\(path) in body should be \(text) \(bound.json.text)"))
    }
    if let factor = bounds.multipleOf.map(Number.init(bound:)) {
      if factor <= Number(bound: 0) {
        outcome.errors.append(
          .invalid(
            field, factor.json,
            "factor MultipleOf declared for \(path) must be positive: \(factor.json.text)"))
      } else if !number.isMultiple(of: factor) {
        invalid("a multiple of", factor)
      }
    }
    if let maximum = bounds.maximum.map(Number.init(bound:)) {
      if bounds.isMaximumExclusive, number >= maximum {
        invalid("less than", maximum)
      } else if number > maximum {
        invalid("less than or equal to", maximum)
      }
    }
    if let minimum = bounds.minimum.map(Number.init(bound:)) {
      if bounds.isMinimumExclusive, number <= minimum {
        invalid("greater than", minimum)
      } else if number < minimum {
        invalid("greater than or equal to", minimum)
      }
    }
  }
}

private protocol BoundedNumber: Comparable {
  init(bound: Double)
  var json: JSONValue { get }
  func isMultiple(of factor: Self) -> Bool
}

extension Int64: BoundedNumber {
  fileprivate init(bound: Double) { self = Int64(exactly: bound.rounded(.towardZero)) ?? .min }
  fileprivate var json: JSONValue { .int(self) }
}

extension Double: BoundedNumber {
  fileprivate init(bound: Double) { self = bound }
  fileprivate var json: JSONValue { .double(self) }

  /// Fractions have no exact form: what is nearly whole is whole.
  fileprivate func isMultiple(of factor: Double) -> Bool {
    let ratio = factor < 1 ? 1 / factor * self : self / factor
    let whole = ratio.rounded(.towardZero)
    return ratio == whole || abs(ratio - whole) / (abs(ratio) + abs(whole)) < 1e-9
  }
}
