/// A JSON value as a tree: the form in which objects are built and edited.
///
/// Reading whole objects that nobody edits goes over bytes instead; this tree is what patches,
/// admission and reconcilers work on. Integers that fit 64 bits stay exact; everything else
/// numeric is a double.
public enum JSONValue: Sendable, Hashable {
  case null
  case bool(Bool)
  case int(Int64)
  case double(Double)
  case string(String)
  case array([JSONValue])
  case object(JSONObject)
}

extension JSONValue {
  /// Compares strings by their bytes; see `ExactString`.
  public static func == (left: JSONValue, right: JSONValue) -> Bool {
    switch (left, right) {
    case (.string(let left), .string(let right)): left.isExactly(right)
    case (.object(let left), .object(let right)): left == right
    case (.array(let left), .array(let right)): left == right
    case (.int(let left), .int(let right)): left == right
    case (.bool(let left), .bool(let right)): left == right
    case (.double(let left), .double(let right)): left == right
    case (.null, .null): true
    default: false
    }
  }

  public func hash(into hasher: inout Hasher) {
    switch self {
    case .null: hasher.combine(UInt8(0))
    case .bool(let value): hasher.combine(UInt8(value ? 1 : 2))
    case .int(let value): hasher.combine(value)
    case .double(let value): hasher.combine(value)
    case .string(let value): hasher.combine(ExactString(value))
    case .array(let value): hasher.combine(value)
    case .object(let value): hasher.combine(value)
    }
  }
}

extension JSONValue {
  public var isNull: Bool { if case .null = self { true } else { false } }

  /// The type as Go's encoding/json calls it in errors.
  public var typeName: String {
    switch self {
    case .null: "null"
    case .bool: "bool"
    case .int, .double: "number"
    case .string: "string"
    case .array: "array"
    case .object: "object"
    }
  }

  public var boolValue: Bool? { if case .bool(let value) = self { value } else { nil } }
  public var stringValue: String? { if case .string(let value) = self { value } else { nil } }
  public var arrayValue: [JSONValue]? { if case .array(let value) = self { value } else { nil } }
  public var objectValue: JSONObject? { if case .object(let value) = self { value } else { nil } }

  public var intValue: Int64? {
    switch self {
    case .int(let value): value
    case .double(let value): Int64(exactly: value)
    default: nil
    }
  }

  public var doubleValue: Double? {
    switch self {
    case .int(let value): Double(value)
    case .double(let value): value
    default: nil
    }
  }

  /// The member `key` of an object; `nil` where this is no object or lacks it.
  ///
  /// Setting turns a null into an object, and setting `nil` removes the member. Setting on any
  /// other kind of value does nothing.
  public subscript(key: String) -> JSONValue? {
    get {
      defer { withExtendedLifetime(self) {} }
      return storedView?.member(key)?.pointee.value
    }
    set {
      switch self {
      case .object(var object):
        self = .null  // The tree gives up its reference, so that the edit happens in place.
        object[key] = newValue
        self = .object(object)
      case .null:
        guard let newValue else { return }
        self = .object([key: newValue])
      default: break
      }
    }
  }

  /// The members of an object, without a reference to it: valid only while this value is alive.
  @inline(__always)
  private var storedView: JSONMembersView? {
    guard case .object(let object) = self else { return nil }
    return object.members?.storedView
  }

  /// The element at `index` of an array; `nil` where this is no array or is shorter.
  public subscript(index: Int) -> JSONValue? {
    guard case .array(let array) = self, array.indices.contains(index) else { return nil }
    return array[index]
  }

  /// The value at a path of object keys, e.g. `value.at("metadata", "name")`.
  #if compiler(<6.3)
    @_disfavoredOverload  // Otherwise a call with two or three keys is ambiguous.
  #endif
  public func at(_ path: String...) -> JSONValue? { at(path: path) }

  // The shortest paths, of which each write looks up many, without a list of their names.
  public func at(_ first: String, _ second: String) -> JSONValue? {
    defer { withExtendedLifetime(self) {} }
    return storedView?.member(first)?.pointee.value.storedView?.member(second)?.pointee.value
  }

  public func at(_ first: String, _ second: String, _ third: String) -> JSONValue? {
    defer { withExtendedLifetime(self) {} }
    let inner = storedView?.member(first)?.pointee.value.storedView?.member(second)
    return inner?.pointee.value.storedView?.member(third)?.pointee.value
  }

  public func at(path: some Sequence<String>) -> JSONValue? {
    var current = self
    for key in path {
      guard let next = current[key] else { return nil }
      current = next
    }
    return current
  }

  /// Sets the value at a path of object keys, making the objects on the way; `nil` removes.
  public mutating func set(_ newValue: JSONValue?, at path: String...) {
    set(newValue, path: path[...])
  }

  public mutating func set(_ newValue: JSONValue?, path: ArraySlice<String>) {
    guard let first = path.first else {
      if let newValue { self = newValue }
      return
    }
    if path.count == 1 {
      self[first] = newValue
      return
    }
    switch self {
    case .object(var object):
      self = .null  // The tree gives up its reference, so that the edit happens in place.
      object.edit(first, makes: newValue != nil) { $0.set(newValue, path: path.dropFirst()) }
      self = .object(object)
    case .null:
      guard newValue != nil else { return }
      var child = JSONValue.object([:])
      child.set(newValue, path: path.dropFirst())
      self = .object([first: child])
    default: break
    }
  }
}

extension JSONValue: ExpressibleByStringLiteral, ExpressibleByIntegerLiteral,
  ExpressibleByBooleanLiteral, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral,
  ExpressibleByFloatLiteral, ExpressibleByStringInterpolation
{
  public init(stringLiteral value: String) { self = .string(value) }
  public init(integerLiteral value: Int64) { self = .int(value) }
  public init(booleanLiteral value: Bool) { self = .bool(value) }
  public init(floatLiteral value: Double) { self = .double(value) }
  public init(arrayLiteral elements: JSONValue...) { self = .array(elements) }
  public init(dictionaryLiteral elements: (String, JSONValue)...) {
    self = .object(JSONObject(elements))
  }
  public init(_ value: Int) { self = .int(Int64(value)) }
}
