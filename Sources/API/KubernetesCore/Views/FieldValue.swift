import JSONDocument

/// A Swift type that a field of a typed view can have.
public protocol FieldValue: Sendable {
  /// Reads the JSON of a field; nil if it has another type or does not parse.
  init?(jsonField: JSONValue)
  /// The value as the JSON of a field.
  var jsonField: JSONValue { get }
}

extension JSONValue: FieldValue {
  public init?(jsonField field: JSONValue) {
    if field.isNull { return nil }
    self = field
  }

  public var jsonField: JSONValue { self }
}

extension String: FieldValue {
  public init?(jsonField field: JSONValue) {
    guard case .string(let text) = field else { return nil }
    self = text
  }

  public var jsonField: JSONValue { .string(self) }
}

extension Bool: FieldValue {
  public init?(jsonField field: JSONValue) {
    guard case .bool(let flag) = field else { return nil }
    self = flag
  }

  public var jsonField: JSONValue { .bool(self) }
}

extension Int64: FieldValue {
  public init?(jsonField field: JSONValue) {
    guard let number = field.intValue else { return nil }
    self = number
  }

  public var jsonField: JSONValue { .int(self) }
}

extension Quantity: FieldValue {
  public init?(jsonField field: JSONValue) {
    guard case .string(let text) = field else { return nil }
    self.init(parsing: text)
  }

  public var jsonField: JSONValue { .string(description) }
}

extension Timestamp: FieldValue {
  public init?(jsonField field: JSONValue) {
    guard case .string(let text) = field else { return nil }
    self.init(parsing: text)
  }

  public var jsonField: JSONValue { .string(rfc3339()) }
}

extension IntOrString: FieldValue {
  public init?(jsonField field: JSONValue) { self.init(field) }
  public var jsonField: JSONValue { json }
}

extension OwnerReference: FieldValue {
  public init?(jsonField field: JSONValue) { self.init(field) }
  public var jsonField: JSONValue { json }
}

/// Elements of the wrong type are skipped.
extension Array: FieldValue where Element: FieldValue {
  public init?(jsonField field: JSONValue) {
    guard case .array(let elements) = field else { return nil }
    self = elements.compactMap(Element.init(jsonField:))
  }

  public var jsonField: JSONValue { .array(map(\.jsonField)) }
}
