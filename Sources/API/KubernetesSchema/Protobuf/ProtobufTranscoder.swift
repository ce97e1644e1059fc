import JSONDocument
import KubernetesCore

/// Converts serialized JSON to protobuf in one pass, with the same bytes as `ProtobufEncoder`.
///
/// A value that is unusual, such as a string with escapes, is parsed and left to that encoder. The
/// input must not repeat a member's name, which holds for every serialized `JSONValue`.
struct ProtobufTranscoder: ~Copyable {
  private typealias Field = ProtobufPlan.Field

  /// A member of an embedded message, which is written after the other members.
  private struct Deferred {
    var field: Field
    var path: ArraySlice<Int>
    var offset: Int
  }

  private let plan: ProtobufPlan = .shared
  private let json: UnsafeBufferPointer<UInt8>
  private var position: Int = 0
  private var output: ProtobufBuffer

  /// Returns `json` as a message of `type`, nested in the fields `path`.
  static func transcode(_ json: ArraySlice<UInt8>, as type: TypeID, in path: [Int])
    throws(ProtobufError) -> [UInt8]
  {
    try json.withUnsafeBufferPointer { json in
      var transcoder = ProtobufTranscoder(json)
      return Result { () throws(ProtobufError) in try transcoder.run(type, path) }
    }.get()
  }

  private init(_ json: UnsafeBufferPointer<UInt8>) {
    self.json = json
    output = ProtobufBuffer(capacity: json.count + 64)
  }

  private mutating func run(_ type: TypeID, _ path: [Int]) throws(ProtobufError) -> [UInt8] {
    let offsets = path.map { output.beginMessage(field: $0) }
    let mark = output.count
    if try !message(type, depth: 0) {
      let value = try parse(at: 0)
      output.truncate(to: mark)
      output.append(try ProtobufEncoder().message(value, plan.catalogue.type(type), depth: 0).bytes)
    }
    for offset in offsets.reversed() { output.endMessage(offset) }
    return output.bytes
  }

  // MARK: Values

  // A result of false asks the caller to discard the output and to encode a tree instead.

  private mutating func message(_ type: TypeID, depth: Int) throws(ProtobufError) -> Bool {
    guard depth < ProtobufFacts.maximumDepth - 1, take("{") else { return false }
    if take("}") { return true }
    var deferred: [Deferred] = []
    repeat {
      guard let name = string(), take(":"), next > UInt8(ascii: " ") else { return false }
      if let field = plan.field(named: name, of: type), field.number > 0, next != UInt8(ascii: "n")
      {
        guard field.isEmbedded else {
          try write(field, depth: depth)
          continue
        }
        deferred.append(
          Deferred(field: field, path: plan.path(of: field).dropLast(), offset: position))
      }
      guard skip() != nil else { return false }
    } while take(",")
    if !deferred.isEmpty {
      let end = position
      try write(deferred, depth: depth)
      position = end
    }
    return take("}")
  }

  private mutating func write(_ members: [Deferred], depth: Int) throws(ProtobufError) {
    for (index, first) in members.enumerated() {
      guard let number = first.path.first,
        !members[..<index].contains(where: { $0.path.first == number })
      else { continue }
      let offset = output.beginMessage(field: number)
      var deeper: [Deferred] = []
      for var member in members where member.path.first == number {
        member.path = member.path.dropFirst()
        position = member.offset
        if member.path.isEmpty { try write(member.field, depth: depth) } else { deeper += [member] }
      }
      try write(deeper, depth: depth)
      output.endMessage(offset)
    }
  }

  private mutating func write(_ field: Field, depth: Int) throws(ProtobufError) {
    let (start, mark) = (position, output.count)
    let isWritten =
      switch field.shape {
      case .single: try element(field.element, field.number, depth: depth)
      case .list: try list(field, depth: depth)
      case .map: try map(field, depth: depth)
      }
    if isWritten { return }
    var writer = ProtobufWriter()
    try ProtobufEncoder().write(
      try parse(at: start), plan.type(of: field), field.number, to: &writer, depth: depth)
    output.truncate(to: mark)
    output.append(writer.bytes)
  }

  private mutating func list(_ field: Field, depth: Int) throws(ProtobufError) -> Bool {
    guard take("[") else { return false }
    if take("]") { return true }
    repeat {
      guard try element(field.element, field.number, depth: depth) else { return false }
    } while take(",")
    return take("]")
  }

  private mutating func map(_ field: Field, depth: Int) throws(ProtobufError) -> Bool {
    guard take("{") else { return false }
    if take("}") { return true }
    repeat {
      guard let key = string(), take(":") else { return false }
      let offset = output.beginMessage(field: field.number)
      output.data(key, field: 1)
      guard try element(field.element, 2, depth: depth) else { return false }
      output.endMessage(offset)
    } while take(",")
    return take("}")
  }

  private mutating func element(_ element: ProtobufPlan.Element, _ number: Int, depth: Int)
    throws(ProtobufError) -> Bool
  {
    switch element {
    case .string:
      guard let text = string() else { return false }
      output.data(text, field: number)
    case .integer:
      guard let value = integer() else { return false }
      output.integer(value, field: number)
    case .boolean:
      let isTrue = next == UInt8(ascii: "t")
      guard isTrue || next == UInt8(ascii: "f"), skip() != nil else { return false }
      output.integer(isTrue ? 1 : 0, field: number)
    case .message(let type):
      let offset = output.beginMessage(field: number)
      guard try message(type, depth: depth + 1) else { return false }
      output.endMessage(offset)
    case .quantity, .time, .intOrString, .json, .other:
      let offset = output.beginMessage(field: number)
      guard special(element) else { return false }
      output.endMessage(offset)
    }
    return true
  }

  /// Writes the fields of a message that is no object of fixed members in JSON.
  private mutating func special(_ element: ProtobufPlan.Element) -> Bool {
    switch element {
    case .quantity:
      guard let text = string() else { return false }
      output.data(text, field: 1)
    case .json:
      guard let text = skip() else { return false }
      output.data(text, field: 1)
    case .time:
      guard let text = string(),
        let time = Timestamp(parsing: String(decoding: text, as: UTF8.self))
      else { return false }
      output.integer(time.seconds, field: 1)
      output.integer((time.microseconds - time.seconds * 1_000_000) * 1_000, field: 2)
    case .intOrString:
      let text = string()
      guard let value = text == nil ? integer() : 0 else { return false }
      output.integer(text == nil ? 0 : 1, field: 1)
      output.integer(value, field: 2)
      output.data(text ?? UnsafeBufferPointer(start: nil, count: 0), field: 3)
    default: return false
    }
    return true
  }

  // MARK: Tokens

  /// The byte at `position`; 0 at the end.
  private var next: UInt8 { position < json.count ? json[position] : 0 }

  @inline(__always)
  private mutating func take(_ symbol: Unicode.Scalar) -> Bool {
    guard next == UInt8(ascii: symbol) else { return false }
    position += 1
    return true
  }

  private mutating func string() -> UnsafeBufferPointer<UInt8>? {
    guard let range = JSONScan.plainString(at: position, in: json) else { return nil }
    position = range.upperBound + 1
    return UnsafeBufferPointer(rebasing: json[range])
  }

  /// Reads a non-negative integer of at most 18 digits, which cannot overflow.
  private mutating func integer() -> Int64? {
    guard let digits = skip(), (1...18).contains(digits.count) else { return nil }
    var value: Int64 = 0
    for byte in digits {
      let digit = byte &- UInt8(ascii: "0")
      guard digit < 10 else { return nil }
      value = value * 10 + Int64(digit)
    }
    return value
  }

  /// Moves past a value, and returns its text.
  private mutating func skip() -> UnsafeBufferPointer<UInt8>? {
    guard let end = JSONScan.end(ofValueAt: position, in: json) else { return nil }
    return UnsafeBufferPointer(rebasing: json[exchange(&position, with: end)..<end])
  }

  private mutating func parse(at start: Int) throws(ProtobufError) -> JSONValue {
    position = start
    guard let text = skip(), let value = try? JSONValue(parsing: text) else {
      throw ProtobufError("the JSON is malformed at offset \(start)")
    }
    return value
  }
}
