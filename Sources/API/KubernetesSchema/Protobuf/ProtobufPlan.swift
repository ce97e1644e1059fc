import Glibc

/// The catalogue's fields as flat tables, which a transcoder reads without reference counting.
final class ProtobufPlan: Sendable {
  enum Shape: Sendable { case single, list, map }

  /// The type of a field, or of its elements.
  enum Element: Sendable {
    case string, boolean, integer, quantity, time, intOrString
    /// A message that holds JSON text.
    case json
    case message(TypeID)
    /// A rare type, which is left to the tree encoder and decoder.
    case other
  }

  struct Field: Sendable {
    var owner: TypeID
    /// The index in `TypeInfo.fields`.
    var position: Int
    /// The last number of `FieldInfo.protobufPath`; 0 if protobuf lacks the field.
    var number: Int
    fileprivate var name: Range<Int>
    var element: Element
    var shape: Shape
    var isEmbedded: Bool
    /// Whether a zero on the wire differs from an absent field.
    var keepsZero: Bool
  }

  static let shared: ProtobufPlan = ProtobufPlan(.shared)

  let catalogue: Catalogue
  private let fields: [Field]
  /// The index in `fields` of each type's first field.
  private let firstFields: [Int]
  private let names: [UInt8]
  /// An open-addressing table of indices in `fields`; -1 marks a free slot.
  private let slots: [Int32]

  private init(_ catalogue: Catalogue) {
    var (fields, firstFields, names): ([Field], [Int], [UInt8]) = ([], [], [])
    let total = catalogue.types.reduce(0) { $0 + $1.fields.count }
    var slots = [Int32](repeating: -1, count: 4 << (Int.bitWidth - total.leadingZeroBitCount))
    let elements = catalogue.types.map(Self.element)
    for type in catalogue.types {
      firstFields.append(fields.count)
      let qualifiers = ["", type.shortName + ".", type.packagedName + "."]
      for (position, field) in type.fields.enumerated() {
        let name = Array(field.name.utf8)
        var slot = name.withUnsafeBufferPointer { Self.hash($0, type.id) } & (slots.count - 1)
        while slots[slot] >= 0 { slot = (slot + 1) & (slots.count - 1) }
        slots[slot] = Int32(fields.count)
        let element: Element =
          switch field.type.element {
          case .string: .string
          case .boolean: .boolean
          case .integer: .integer
          case .type(let id): elements[id.index]
          default: .other
          }
        fields.append(
          Field(
            owner: type.id, position: position, number: field.protobufPath.last ?? 0,
            name: names.count..<(names.count + name.count), element: element,
            shape: field.type.isList ? .list : field.type.isMap ? .map : .single,
            isEmbedded: field.protobufPath.count > 1,
            keepsZero: field.type.isMessage
              || qualifiers.contains { ProtobufFacts.pointers.contains($0 + field.name) }))
        names += name
      }
    }
    self.catalogue = catalogue
    (self.fields, self.firstFields, self.names, self.slots) = (fields, firstFields, names, slots)
  }

  func field(at position: Int, of type: TypeID) -> Field {
    fields[firstFields[type.index] + position]
  }

  func field(named name: UnsafeBufferPointer<UInt8>, of type: TypeID) -> Field? {
    guard let letters = name.baseAddress, !name.isEmpty else { return nil }
    var slot = Self.hash(name, type) & (slots.count - 1)
    while slots[slot] >= 0 {
      let field = fields[Int(slots[slot])]
      if field.owner == type, field.name.count == name.count {
        let difference = names.withUnsafeBufferPointer { names in
          names.baseAddress.map { memcmp($0 + field.name.lowerBound, letters, name.count) }
        }
        if difference == 0 { return field }
      }
      slot = (slot + 1) & (slots.count - 1)
    }
    return nil
  }

  func name(of field: Field) -> String {
    catalogue.types[field.owner.index].fields[field.position].name
  }

  func type(of field: Field) -> FieldType {
    catalogue.types[field.owner.index].fields[field.position].type
  }

  func path(of field: Field) -> [Int] {
    catalogue.types[field.owner.index].fields[field.position].protobufPath
  }

  /// - Precondition: `name` is not empty.
  private static func hash(_ name: UnsafeBufferPointer<UInt8>, _ type: TypeID) -> Int {
    let letters = Int(name[0]) << 16 | Int(name[name.count / 2]) << 8 | Int(name[name.count - 1])
    return ((type.index << 32 | name.count << 24 | letters) &* 0x1E37_79B9_7F4A_7C15) >> 44
  }

  private static func element(_ type: TypeInfo) -> Element {
    switch type.special {
    case nil: .message(type.id)
    case .quantity: .quantity
    case .time, .microTime: .time
    case .intOrString: .intOrString
    case .any, .anyObject: type.shortName == "FieldsV1" ? .json : .other
    }
  }
}
