import JSONDocument

/// A typed view of a map field, such as labels or resource requests.
///
/// A lookup converts only the requested value; `dictionary` converts all of them.
public struct MapView<Value: FieldValue>: Sendable, Equatable, ExpressibleByDictionaryLiteral {
  public var object: JSONObject

  @inlinable public init(object: JSONObject) { self.object = object }

  /// Creates a map with the keys in sorted order.
  public init(_ dictionary: [String: Value]) {
    object = JSONObject(dictionary.sorted { $0.key < $1.key }.map { ($0.key, $0.value.jsonField) })
  }

  public init(dictionaryLiteral elements: (String, Value)...) {
    object = JSONObject(elements.map { ($0.0, $0.1.jsonField) })
  }

  @inlinable public var isEmpty: Bool { object.isEmpty }

  @inlinable public subscript(key: String) -> Value? {
    get { object[key].flatMap(Value.init(jsonField:)) }
    set { object[key] = newValue?.jsonField }
  }

  /// All entries whose values have the right type.
  @inlinable public var dictionary: [String: Value] {
    var entries: [String: Value] = [:]
    for (key, value) in object { entries[key] = Value(jsonField: value) }
    return entries
  }
}
