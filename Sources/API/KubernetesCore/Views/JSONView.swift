import JSONDocument

/// A typed view of an API object, or of a part of one, over its JSON tree.
///
/// `tools/catalogue` generates the views, with one property per field under its JSON name. A view
/// holds only the tree, so fields that it does not know survive edits.
///
/// A field that is absent or has the wrong type reads as empty if it is a string, list, map or
/// nested object, and as nil otherwise. Assigning that empty value or nil removes the field.
public protocol JSONView: FieldValue, Equatable {
  var json: JSONValue { get set }
  init(_ json: JSONValue)
}

extension JSONView {
  /// Creates a view of an object without fields.
  public init() { self.init(.object(JSONObject())) }

  /// Whether the viewed field exists. An empty object such as `emptyDir: {}` does.
  public var isPresent: Bool { !json.isNull }

  public static func == (left: Self, right: Self) -> Bool { left.json == right.json }

  public init?(jsonField: JSONValue) { self.init(jsonField) }
  public var jsonField: JSONValue { json }
}

/// The accessors of the generated properties.
extension JSONValue {
  @usableFromInline subscript(string key: String) -> String {
    @inline(never) get { self[key]?.stringValue ?? "" }
    @inline(never) set { self[key] = newValue.isEmpty ? nil : .string(newValue) }
  }

  @usableFromInline subscript(count key: String) -> Int64 {
    get { self[key]?.intValue ?? 0 }
    set { self[key] = newValue == 0 ? nil : .int(newValue) }
  }

  @usableFromInline subscript(member key: String) -> JSONValue {
    @inline(never) get { self[key] ?? .null }
    @inline(never) set { self[key] = newValue.isNull ? nil : newValue }
  }

  @usableFromInline subscript(microTime key: String) -> Timestamp? {
    get { self[optional: key] }
    set { self[key] = newValue.map { .string($0.rfc3339Micro()) } }
  }

  @usableFromInline package subscript<Value: FieldValue>(optional key: String) -> Value? {
    @inline(never) get { self[key].flatMap(Value.init(jsonField:)) }
    @inline(never) set { self[key] = newValue?.jsonField }
  }

  @usableFromInline subscript<Element: FieldValue>(list key: String) -> [Element] {
    @inline(never) get { self[key].flatMap([Element].init(jsonField:)) ?? [] }
    @inline(never) set { self[key] = newValue.isEmpty ? nil : newValue.jsonField }
  }

  @usableFromInline subscript<Value: FieldValue>(map key: String) -> MapView<Value> {
    @inline(never) get { MapView(object: self[key]?.objectValue ?? JSONObject()) }
    @inline(never) set { self[key] = newValue.isEmpty ? nil : .object(newValue.object) }
  }
}
