import JSONDocument
import KubernetesCore

/// How much of a device's capacity a claim may ask for (KEP-5075).
extension Validation.Checker {
  mutating func requestPolicy(_ policy: JSONValue, _ field: String, capacity: Quantity) {
    let values = policy["validValues"]?.arrayValue ?? []
    let range = policy["validRange"]
    if !values.isEmpty, range != nil {
      add(
        .forbidden(
          field,
          "exactly one policy can be specified, cannot specify \"validValues\" and \"validRange\" "
            + "at the same time"))
      return
    }
    guard !values.isEmpty || range != nil else { return }
    guard let standard = policy["default"]?.quantity else {
      let name = range == nil ? "validValues" : "validRange"
      return add(.required("\(field).default", "required when \(name) is defined"))
    }
    if let range {
      validRange(range, "\(field).validRange", standard, capacity)
    } else {
      validValues(policy["validValues"], "\(field).validValues", standard, capacity)
    }
  }

  private mutating func refuse(_ field: String, _ quantity: Quantity, _ detail: String) {
    add(.invalid(field, .string(quantity.description), detail))
  }

  private mutating func validValues(
    _ value: JSONValue?, _ field: String, _ standard: Quantity, _ capacity: Quantity
  ) {
    let options = (value?.arrayValue ?? []).compactMap(\.quantity)
    for (index, (before, option)) in zip(options, options.dropFirst()).enumerated()
    where before > option {
      refuse("\(field)[\(index + 1)]", option, "values must be sorted in ascending order")
    }
    let checked = elements(value, field, maximum: 10)
    for (index, option) in checked.compactMap(\.quantity).enumerated() where option > capacity {
      refuse("\(field)[\(index)]", option, "option is larger than capacity value: \(capacity)")
    }
    unique(checked, field, by: { $0.quantity?.value }, shown: { $0 })
    if !checked.contains(where: { $0.quantity == standard }) {
      refuse(field, standard, "default value is not valid according to the requestPolicy")
    }
  }

  private mutating func validRange(
    _ range: JSONValue, _ field: String, _ standard: Quantity, _ capacity: Quantity
  ) {
    guard let minimum = range["min"]?.quantity else {
      return add(.required("\(field).min", "required when validRange is defined"))
    }
    if minimum > capacity {
      refuse("\(field).min", minimum, "min is larger than capacity value: \(capacity)")
    }
    if standard < minimum {
      refuse("\(field).min", standard, "default is less than min: \(minimum)")
    }
    let maximum = range["max"]?.quantity
    if let maximum {
      if minimum > maximum {
        refuse("\(field).max", minimum, "min is larger than max: \(maximum)")
      }
      if maximum > capacity {
        refuse("\(field).max", maximum, "max is larger than capacity value: \(capacity)")
      }
      if standard > maximum {
        refuse("\(field).max", standard, "default is more than max: \(maximum)")
      }
    }
    guard let step = range["step"]?.quantity else { return }
    if minimum + step > capacity {
      refuse(
        "\(field).step", step,
        "one step \(minimum + step) is larger than capacity value: \(capacity)")
    }
    for quantity in [standard, maximum].compactMap(\.self) {
      // A step of nothing leads nowhere.
      let isReached =
        step.value == 0
        ? quantity == minimum : (quantity.value &- minimum.value) % step.value == 0
      if !isReached {
        refuse(
          "\(field).step", quantity,
          "value is not a multiple of a given step (\(step)) from (\(minimum))")
      }
    }
  }
}
