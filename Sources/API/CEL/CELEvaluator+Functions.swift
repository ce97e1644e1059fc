import JSONDocument
import KubernetesCore

extension CELEvaluator {
  static let noOverload = CELError(message: "no such overload")

  /// Calls a function; the receiver, if it has one, comes first.
  mutating func apply(_ name: String, _ values: [CELValue]) throws(CELError) -> CELValue {
    // Long texts and lists cost what it takes to go through them.
    for value in values {
      switch value {
      case .string(let text): try spend(text.utf8.count / 10)
      case .list, .elements: try spend((value.count ?? 0) / 10)
      default: break
      }
    }
    if values.count == 2, let result = try binary(name, values[0], values[1]) { return result }
    if let result = try library(name, values) { return result }
    if let result = try access(name, values) { return result }
    if let result = try text(name, values) { return result }
    if let result = try conversion(name, values) { return result }
    if let result = try time(name, values) { return result }
    throw Self.noOverload
  }

  private mutating func binary(_ name: String, _ left: CELValue, _ right: CELValue)
    throws(CELError) -> CELValue?
  {
    switch name {
    case "_==_": return .bool(try isEqual(left, right))
    case "_!=_": return .bool(try !isEqual(left, right))
    case "_<_", "_<=_", "_>_", "_>=_":
      guard let order = CELValue.order(left, right) else {
        if case .double = left { return .bool(false) }
        throw Self.noOverload
      }
      switch name {
      case "_<_": return .bool(order < 0)
      case "_<=_": return .bool(order <= 0)
      case "_>_": return .bool(order > 0)
      default: return .bool(order >= 0)
      }
    case "@in":
      if right.keys != nil { return .bool(right.member(left) != nil) }
      guard let elements = right.elements else { throw Self.noOverload }
      try spend(elements.count)
      return .bool(try contains(elements, left))
    case "_+_", "_-_", "_*_", "_/_", "_%_": return try arithmetic(name, left, right)
    default: return nil
    }
  }

  /// Compares two values, at the cost of a step for ten of their parts.
  mutating func isEqual(_ left: CELValue, _ right: CELValue) throws(CELError) -> Bool {
    let allowed = max(0, budget) * 10
    var steps = allowed
    let result = CELValue.isEqual(left, right, &steps)
    guard steps >= 0 else { throw Self.exhausted }
    try spend((allowed - steps) / 10)
    return result
  }

  mutating func contains(_ list: [CELValue], _ wanted: CELValue) throws(CELError) -> Bool {
    for element in list where try isEqual(element, wanted) { return true }
    return false
  }

  private func arithmetic(_ name: String, _ left: CELValue, _ right: CELValue) throws(CELError)
    -> CELValue
  {
    func whole<T: FixedWidthInteger>(_ a: T, _ b: T, _ overflow: String) throws(CELError) -> T {
      if name == "_/_" || name == "_%_", b == 0 {
        throw CELError(message: name == "_/_" ? "division by zero" : "modulus by zero")
      }
      let result =
        switch name {
        case "_+_": a.addingReportingOverflow(b)
        case "_-_": a.subtractingReportingOverflow(b)
        case "_*_": a.multipliedReportingOverflow(by: b)
        case "_/_": a.dividedReportingOverflow(by: b)
        default: a.remainderReportingOverflow(dividingBy: b)
        }
      guard !result.overflow else { throw CELError(message: overflow) }
      return result.partialValue
    }
    switch (left, right) {
    case (.int(let a), .int(let b)): return .int(try whole(a, b, "integer overflow"))
    case (.uint(let a), .uint(let b)):
      return .uint(try whole(a, b, "unsigned integer overflow"))
    case (.double(let a), .double(let b)):
      switch name {
      case "_+_": return .double(a + b)
      case "_-_": return .double(a - b)
      case "_*_": return .double(a * b)
      case "_/_": return .double(a / b)
      default: throw Self.noOverload
      }
    case (.string(let a), .string(let b)) where name == "_+_": return .string(a + b)
    case (.bytes(let a), .bytes(let b)) where name == "_+_": return .bytes(a + b)
    case (.duration(let a), .duration(let b)):
      return .duration(
        GoDuration(nanoseconds: try whole(a.nanoseconds, b.nanoseconds, "duration overflow")))
    case (.timestamp(let a), .duration(let b)):
      let change = name == "_-_" ? -(b.nanoseconds / 1000) : b.nanoseconds / 1000
      let (sum, overflow) = a.microseconds.addingReportingOverflow(change)
      guard !overflow else { throw CELError(message: "timestamp overflow") }
      return .timestamp(Timestamp(microseconds: sum))
    case (.duration(let a), .timestamp(let b)) where name == "_+_":
      let (sum, overflow) = b.microseconds.addingReportingOverflow(a.nanoseconds / 1000)
      guard !overflow else { throw CELError(message: "timestamp overflow") }
      return .timestamp(Timestamp(microseconds: sum))
    case (.timestamp(let a), .timestamp(let b)) where name == "_-_":
      let (difference, overflow) = a.microseconds.subtractingReportingOverflow(b.microseconds)
      let (nanoseconds, overflow2) = difference.multipliedReportingOverflow(by: 1000)
      guard !overflow, !overflow2 else { throw CELError(message: "timestamp overflow") }
      return .duration(GoDuration(nanoseconds: nanoseconds))
    default: break
    }
    guard name == "_+_", let a = left.elements, let b = right.elements else {
      throw Self.noOverload
    }
    // Sets are joined without what both have, and lists with keys by those.
    if case .elements(let olds, let schema) = left, case .elements(let news, _) = right {
      if schema.listType == "set" {
        let known = Set(olds)
        return .elements(olds + news.filter { !known.contains($0) }, schema)
      }
      if schema.listType == "map" {
        func key(_ value: JSONValue) -> [JSONValue?] { schema.listMapKeys.map { value[$0] } }
        var result = olds
        var places = Dictionary(
          olds.enumerated().map { (key($0.element), $0.offset) },
          uniquingKeysWith: { first, _ in first })
        for item in news {
          if let index = places[key(item)] {
            result[index] = item
          } else {
            places[key(item)] = result.count
            result.append(item)
          }
        }
        return .elements(result, schema)
      }
    }
    return .list(a + b)
  }

  // MARK: Conversions

  private mutating func conversion(_ name: String, _ values: [CELValue]) throws(CELError)
    -> CELValue?
  {
    guard values.count == 1, let value = values.first else { return nil }
    var failed: CELError {
      let types = ["duration": "google.protobuf.Duration", "timestamp": "google.protobuf.Timestamp"]
      return CELError(message: "type conversion error from 'string' to '\(types[name] ?? name)'")
    }
    switch (name, value) {
    case ("!_", .bool(let flag)): return .bool(!flag)
    case ("-_", .int(let number)):
      guard number != .min else { throw CELError(message: "integer overflow") }
      return .int(-number)
    case ("-_", .double(let number)): return .double(-number)
    case ("size", _): return value.count.map { .int(Int64($0)) }
    case ("dyn", _): return value
    case ("type", _): return .type(value.typeName)
    case ("bool", .bool), ("int", .int), ("uint", .uint), ("double", .double),
      ("string", .string), ("bytes", .bytes), ("duration", .duration),
      ("timestamp", .timestamp):
      return value
    case ("bool", .string(let text)):
      switch text {
      case "1", "t", "T", "TRUE", "true", "True": return .bool(true)
      case "0", "f", "F", "FALSE", "false", "False": return .bool(false)
      default: throw failed
      }
    case ("int", .uint(let number)):
      guard let result = Int64(exactly: number) else {
        throw CELError(message: "integer overflow")
      }
      return .int(result)
    case ("int", .double(let number)):
      guard let result = Int64(exactly: number.rounded(.towardZero)) else {
        throw CELError(message: "integer overflow")
      }
      return .int(result)
    case ("int", .string(let text)):
      guard let result = Int64(text) else { throw failed }
      return .int(result)
    case ("int", .timestamp(let time)): return .int(time.seconds)
    case ("uint", .int(let number)):
      guard let result = UInt64(exactly: number) else {
        throw CELError(message: "unsigned integer overflow")
      }
      return .uint(result)
    case ("uint", .double(let number)):
      guard let result = UInt64(exactly: number.rounded(.towardZero)) else {
        throw CELError(message: "unsigned integer overflow")
      }
      return .uint(result)
    case ("uint", .string(let text)):
      guard let result = UInt64(text) else { throw failed }
      return .uint(result)
    case ("double", .int(let number)): return .double(Double(number))
    case ("double", .uint(let number)): return .double(Double(number))
    case ("double", .string(let text)):
      guard let result = Double(text) else { throw failed }
      return .double(result)
    case ("string", .bytes(let bytes)):
      guard let text = String(validating: bytes, as: UTF8.self) else {
        throw CELError(message: "invalid UTF-8 in bytes, cannot convert to string")
      }
      return .string(text)
    case ("string", .ip), ("string", .cidr):
      return value.json.flatMap(\.stringValue).map { .string($0) }
    case ("string", _): return .string(try self.text(value))
    case ("bytes", .string(let text)): return .bytes(Array(text.utf8))
    case ("duration", .string(let text)):
      guard let duration = GoDuration(parsing: text) else { throw failed }
      return .duration(duration)
    case ("timestamp", .string(let text)):
      guard let time = Timestamp(parsing: text) else { throw failed }
      return .timestamp(time)
    case ("timestamp", .int(let seconds)):
      // The years 1 to 9999.
      guard (-62_135_596_800...253_402_300_799).contains(seconds) else {
        throw CELError(message: "timestamp overflow")
      }
      return .timestamp(Timestamp(milliseconds: seconds.multipliedReportingOverflow(by: 1000).0))
    default: return nil
    }
  }
}
