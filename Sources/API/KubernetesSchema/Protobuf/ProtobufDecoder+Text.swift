import JSONDocument

// Protobuf to JSON text, so that a request body takes the parser's path for recurring subtrees.
extension ProtobufDecoder {
  /// Returns the result of `decode` as JSON, except that a repeated key, or a list whose elements
  /// are not adjacent, becomes a duplicate member.
  ///
  /// - Returns: Nil for input that only `decode` handles, which includes all invalid input.
  package static func text(of bytes: [UInt8]) -> [UInt8]? {
    guard let (head, type, raw) = try? envelope(bytes, .shared) else { return nil }
    var output = JSONOutput(capacity: 2 * bytes.count + 128)
    output.append(.object(head))
    output.truncate(to: output.count - 1)
    do {
      try ProtobufDecoder(catalogue: .shared).append(
        raw, type.protobuf, type.id, objectStart: 0, to: &output, depth: 0)
    } catch { return nil }
    output.append(UInt8(ascii: "}"))
    return output.bytes
  }

  private static let unusual: ProtobufError = ProtobufError("the message needs the tree decoder")

  /// Appends the fields of a message to the object whose members begin at `objectStart`.
  private func append(
    _ bytes: ArraySlice<UInt8>, _ layout: ProtobufLayout, _ type: TypeID, objectStart: Int,
    to output: inout JSONOutput, depth: Int
  ) throws(ProtobufError) {
    let plan = ProtobufPlan.shared
    var reader = ProtobufReader(bytes)
    var next = try reader.next()
    while let (number, value) = next {
      next = try reader.next()
      switch layout.members[number] {
      case nil: continue
      case .embedded(let inner):
        guard case .bytes(let bytes) = value else { throw Self.unusual }
        try append(bytes, inner, type, objectStart: objectStart, to: &output, depth: depth)
      case .field(let position):
        let (field, mark) = (plan.field(at: position, of: type), output.count)
        output.append(member: plan.name(of: field), isFirst: mark == objectStart)
        if field.shape == .single {
          if try !append(value, field, to: &output, depth: depth) { output.truncate(to: mark) }
          continue
        }
        output.append(UInt8(ascii: field.shape == .list ? "[" : "{"))
        try append(repeated: value, field, to: &output, depth: depth)
        while let following = next, following.number == number {
          output.append(UInt8(ascii: ","))
          try append(repeated: following.value, field, to: &output, depth: depth)
          next = try reader.next()
        }
        output.append(UInt8(ascii: field.shape == .list ? "]" : "}"))
      }
    }
  }

  /// Appends an element of a list, or an entry of a map.
  private func append(
    repeated value: ProtobufReader.Value, _ field: ProtobufPlan.Field, to output: inout JSONOutput,
    depth: Int
  ) throws(ProtobufError) {
    var value = value
    if field.shape == .map {
      guard case .bytes(let entry) = value else { throw Self.unusual }
      var pair = ProtobufReader(entry)
      guard case (1, .bytes(let key))? = try pair.next(), case (2, let content)? = try pair.next(),
        try pair.next() == nil
      else { throw Self.unusual }
      output.append(member: String(decoding: key, as: UTF8.self), isFirst: true)
      value = content
    }
    _ = try append(value, field, to: &output, depth: depth)
  }

  /// - Returns: False for a value that stands for an absent field.
  private func append(
    _ value: ProtobufReader.Value, _ field: ProtobufPlan.Field, to output: inout JSONOutput,
    depth: Int
  ) throws(ProtobufError) -> Bool {
    guard case .message(let type) = field.element, case .bytes(let bytes) = value,
      depth + 1 < ProtobufFacts.maximumDepth
    else {
      let leaf = try self.value(value, ProtobufPlan.shared.type(of: field).element, depth: depth)
      output.append(leaf)
      return !leaf.isNull && (field.keepsZero || !Self.isZero(leaf))
    }
    output.append(UInt8(ascii: "{"))
    try append(
      bytes, catalogue.types[type.index].protobuf, type, objectStart: output.count, to: &output,
      depth: depth + 1)
    output.append(UInt8(ascii: "}"))
    return true
  }
}
