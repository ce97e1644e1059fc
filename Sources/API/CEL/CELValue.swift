import JSONDocument
import KubernetesCore
import KubernetesSchema

/// A value while an expression is evaluated. What would make it large is held by reference: evaluation
/// recurses, and has many values on the stack.
package enum CELValue: Sendable {
  case null
  case bool(Bool)
  case int(Int64)
  case uint(UInt64)
  case double(Double)
  case string(String)
  case bytes([UInt8])
  case duration(GoDuration)
  case timestamp(Timestamp)
  case list([CELValue])
  case map([CELKey: CELValue])
  /// Part of the object that is checked, turned into values where it is looked at.
  case elements([JSONValue], StructuralSchema)
  case members(JSONObject, StructuralSchema, isRoot: Bool)
  indirect case optional(CELValue?)
  indirect case quantity(Quantity)
  indirect case ip(IPAddress)
  indirect case cidr(IPRange)
  indirect case url(WebAddress)
  indirect case semver(SemanticVersion)
  case format(String)
  indirect case access(CELAccess)
  indirect case accessAnswer(AccessAnswer)
  case type(String)

  /// A part of an object, as its schema says it is to be taken.
  package init(_ value: JSONValue, _ schema: StructuralSchema?, isRoot: Bool = false) {
    switch value {
    case .null: self = .null
    case .bool(let flag): self = .bool(flag)
    case .int(let number):
      self = schema?.type == "number" ? .double(Double(number)) : .int(number)
    case .double(let number):
      if schema?.type == "integer", let whole = Int64(exactly: number) {
        self = .int(whole)
      } else {
        self = .double(number)
      }
    case .string(let text):
      guard schema?.type == "string", let format = schema?.format else {
        self = .string(text)
        return
      }
      switch format {
      case "byte": self = Base64.decode(text).map { .bytes($0) } ?? .string(text)
      case "duration":
        self = GoDuration(parsing: text).map { .duration($0) } ?? .string(text)
      case "date":
        self = Timestamp(parsing: text + "T00:00:00Z").map { .timestamp($0) } ?? .string(text)
      case "date-time": self = Timestamp(parsing: text).map { .timestamp($0) } ?? .string(text)
      default: self = .string(text)
      }
    case .array(let elements): self = .elements(elements, schema ?? .anything)
    case .object(let members): self = .members(members, schema ?? .anything, isRoot: isRoot)
    }
  }

  package var type: CELType {
    switch self {
    case .null: .null
    case .bool: .bool
    case .int: .int
    case .uint: .uint
    case .double: .double
    case .string: .string
    case .bytes: .bytes
    case .duration: .duration
    case .timestamp: .timestamp
    case .list, .elements: .list(.dyn)
    case .map, .members: .map(.dyn, .dyn)
    case .optional: .optional(.dyn)
    case .quantity: .opaque("kubernetes.Quantity")
    case .ip: .opaque("net.IP")
    case .cidr: .opaque("net.CIDR")
    case .url: .opaque("kubernetes.URL")
    case .semver: .opaque("kubernetes.Semver")
    case .format: .opaque("kubernetes.NamedFormat")
    case .access(let access): .opaque(access.typeName)
    case .accessAnswer: .opaque("kubernetes.authorization.Decision")
    case .type: .type(of: .dyn)
    }
  }

  package var typeName: String { type.valueName }

  /// The elements of a list; `nil` for anything else.
  var elements: [CELValue]? {
    switch self {
    case .list(let values): values
    case .elements(let values, let schema): values.map { CELValue($0, schema.items) }
    default: nil
    }
  }

  /// How many elements, members, characters or bytes; `nil` for a value without parts.
  package var count: Int? {
    switch self {
    case .string(let text): text.unicodeScalars.count
    case .bytes(let bytes): bytes.count
    case .list(let values): values.count
    case .elements(let values, _): values.count
    case .map(let entries): entries.count
    case .members(let members, _, _): members.count
    default: nil
    }
  }

  /// The member of a map or an object under a key; `nil` where there is none.
  package func member(_ key: CELValue) -> CELValue? {
    switch self {
    case .map(let entries): return CELKey(key).flatMap { entries[$0] }
    case .members(let members, let schema, let isRoot):
      guard case .string(let name) = key, let value = members[name] else { return nil }
      // A property that may be null and is null counts as one that is not there.
      if value.isNull, schema.properties[name]?.isNullable == true { return nil }
      return Self.member(value, name, schema, isRoot: isRoot)
    case .access(let access):
      guard case .string("requestResource") = key else { return nil }
      return access.requestResource.map { .access($0) }
    default: return nil
    }
  }

  package static func member(
    _ value: JSONValue, _ name: String, _ schema: StructuralSchema, isRoot: Bool
  ) -> CELValue {
    let child = schema.member(name)
    return CELValue(value, child, isRoot: child?.isEmbeddedResource ?? false)
  }

  /// The keys of a map or the names of an object's members.
  package var keys: [CELValue]? {
    switch self {
    case .map(let entries): entries.keys.map(\.value)
    case .members(let members, _, _): members.keys.map { .string($0) }
    default: nil
    }
  }
}

/// A key of a map. Numbers that are equal are the same key, whatever their types.
package enum CELKey: Hashable, Sendable {
  case bool(Bool)
  case int(Int64)
  case uint(UInt64)
  case string(ExactString)

  package init?(_ value: CELValue) {
    switch value {
    case .bool(let flag): self = .bool(flag)
    case .int(let number): self = .int(number)
    case .uint(let number): self = Int64(exactly: number).map { .int($0) } ?? .uint(number)
    case .double(let number):
      guard let whole = Int64(exactly: number) else { return nil }
      self = .int(whole)
    case .string(let text): self = .string(ExactString(text))
    default: return nil
    }
  }

  package var value: CELValue {
    switch self {
    case .bool(let flag): .bool(flag)
    case .int(let number): .int(number)
    case .uint(let number): .uint(number)
    case .string(let text): .string(text.string)
    }
  }
}

extension StructuralSchema {
  /// What is said of a value of which nothing is known.
  static let anything = StructuralSchema(["x-kubernetes-preserve-unknown-fields": true])
}

extension CELValue {
  /// Values nest deeper only where expressions wrap them again and again; each level takes some 2 KiB of
  /// the stack.
  private static let maximumComparedDepth = 100

  /// Whether two values are equal. Lists that are sets or maps are so in any order.
  ///
  /// - Parameter steps: how many parts of them may be looked at; less than none are left where they did
  ///   not suffice, and the answer means nothing.
  static func isEqual(
    _ left: CELValue, _ right: CELValue, _ steps: inout Int, depth: Int = 0
  ) -> Bool {
    steps = depth < maximumComparedDepth ? steps - 1 : -1
    guard steps >= 0 else { return false }
    switch (left, right) {
    case (.optional(let a), .optional(let b)):
      guard let a, let b else { return a == nil && b == nil }
      return isEqual(a, b, &steps, depth: depth + 1)
    case (.elements(let a, let schema), .elements(let b, _)) where schema.isUnorderedList:
      guard a.count == b.count else { return false }
      JSONValue.array(a).countParts(&steps)
      return steps >= 0 && schema.isEquivalent(.array(a), .array(b))
    case (.elements(let a, let schema), .list(let b)) where schema.isUnorderedList:
      guard a.count == b.count else { return false }
      return isPermutation(a.map { CELValue($0, schema.items) }, b, &steps, depth: depth + 1)
    case (.members(let a, let schema, _), .members(let b, _, _)):
      if a.isIdentical(to: b) { return true }
      JSONValue.object(a).countParts(&steps)
      return steps >= 0 && (a == b || schema.isEquivalent(.object(a), .object(b)))
    default: if let isEqual = isPlainEqual(left, right) { return isEqual }
    }
    if let a = left.elements, let b = right.elements {
      return a.count == b.count
        && zip(a, b).allSatisfy { isEqual($0, $1, &steps, depth: depth + 1) }
    }
    if let keys = left.keys, let others = right.keys {
      return keys.count == others.count
        && keys.allSatisfy { key in
          guard let a = left.member(key), let b = right.member(key) else { return false }
          return isEqual(a, b, &steps, depth: depth + 1)
        }
    }
    return false
  }

  /// Returns whether two lists of the same length have equal elements in any order.
  private static func isPermutation(
    _ left: [CELValue], _ right: [CELValue], _ steps: inout Int, depth: Int
  ) -> Bool {
    // Hashing keeps the common case, strings and integers, linear.
    let keys = left.compactMap { CELKey($0) }
    if keys.count == left.count {
      steps -= keys.count
      return steps >= 0 && Set(keys.map(Optional.some)) == Set(right.map { CELKey($0) })
    }
    var unmatched = right
    for element in left {
      let match = unmatched.firstIndex { isEqual(element, $0, &steps, depth: depth) }
      guard let match else { return false }
      unmatched.remove(at: match)
    }
    return true
  }

  /// Whether two values without parts are equal; `nil` where they are of different types or have parts.
  private static func isPlainEqual(_ left: CELValue, _ right: CELValue) -> Bool? {
    switch (left, right) {
    case (.null, .null): true
    case (.bool(let a), .bool(let b)): a == b
    case (.string(let a), .string(let b)): a.isExactly(b)
    case (.bytes(let a), .bytes(let b)): a == b
    case (.duration(let a), .duration(let b)): a == b
    case (.timestamp(let a), .timestamp(let b)): a == b
    case (.quantity(let a), .quantity(let b)): a == b
    case (.ip(let a), .ip(let b)): a == b
    case (.cidr(let a), .cidr(let b)): a == b
    case (.url(let a), .url(let b)): a == b
    case (.semver(let a), .semver(let b)): a == b
    case (.format(let a), .format(let b)): a == b
    case (.type(let a), .type(let b)): a == b
    default: order(left, right).map { $0 == 0 }
    }
  }

  /// Negative, zero or positive; `nil` where the two can't be put in order.
  static func order(_ left: CELValue, _ right: CELValue) -> Int? {
    func compare<T: Comparable>(_ a: T, _ b: T) -> Int { a < b ? -1 : a == b ? 0 : 1 }
    switch (left, right) {
    case (.bool(let a), .bool(let b)): return compare(a ? 1 : 0, b ? 1 : 0)
    case (.int(let a), .int(let b)): return compare(a, b)
    case (.uint(let a), .uint(let b)): return compare(a, b)
    case (.int(let a), .uint(let b)): return compare(Int128(a), Int128(b))
    case (.uint(let a), .int(let b)): return compare(Int128(a), Int128(b))
    case (.double(let a), .double(let b)): return a.isNaN || b.isNaN ? nil : compare(a, b)
    case (.double(let a), .int(let b)): return a.isNaN ? nil : compare(a, Double(b))
    case (.int(let a), .double(let b)): return b.isNaN ? nil : compare(Double(a), b)
    case (.double(let a), .uint(let b)): return a.isNaN ? nil : compare(a, Double(b))
    case (.uint(let a), .double(let b)): return b.isNaN ? nil : compare(Double(a), b)
    case (.string(let a), .string(let b)):
      return a.isExactly(b) ? 0 : a.utf8.lexicographicallyPrecedes(b.utf8) ? -1 : 1
    case (.bytes(let a), .bytes(let b)):
      return a == b ? 0 : a.lexicographicallyPrecedes(b) ? -1 : 1
    case (.duration(let a), .duration(let b)): return compare(a, b)
    case (.timestamp(let a), .timestamp(let b)): return compare(a, b)
    default: return nil
    }
  }
}
