/// JSON patch, RFC 6902, with the leniency of the library that kube-apiserver uses: a missing
/// member reads as null in `test`, `replace` and `copy`, and negative array positions count from
/// the end.
public enum JSONPatch {
  /// What upstream allows in one patch.
  public static let maximumOperations = 10_000
  /// What all copies of one patch may come to in JSON; also upstream's.
  static let maximumCopiedBytes = 3 << 20

  struct Operation {
    var name: String
    var path: JSONPointer
    var from: JSONPointer?
    var value: JSONValue
  }

  /// Applies every operation in order, or none.
  public static func apply(_ patch: JSONValue, to document: JSONValue) throws(PatchError)
    -> JSONValue
  {
    var result = document
    var growth = Growth()
    for operation in try parse(patch) { try perform(operation, on: &result, &growth) }
    return result
  }

  static func parse(_ patch: JSONValue) throws(PatchError) -> [Operation] {
    if patch.isNull { return [] }
    guard case .array(let items) = patch else {
      throw .malformed(
        "error decoding patch: json: cannot unmarshal \(patch.typeName) into Go value of type "
          + "[]handlers.jsonPatchOp")
    }
    guard items.count <= maximumOperations else {
      throw .tooLarge(
        "Request entity too large: The allowed maximum operations in a JSON patch is "
          + "\(maximumOperations), got \(items.count)")
    }
    var operations: [Operation] = []
    operations.reserveCapacity(items.count)
    for item in items {
      if item.isNull { throw .notApplicable("an operation of the patch is null") }
      guard case .object(let members) = item else {
        throw .malformed(
          "error decoding patch: json: cannot unmarshal \(item.typeName) into Go value of type "
            + "handlers.jsonPatchOp")
      }
      for name in ["op", "path", "from"] {
        guard let value = members[name], !value.isNull, value.stringValue == nil else { continue }
        throw .malformed(
          "error decoding patch: json: cannot unmarshal \(value.typeName) into Go struct field "
            + "jsonPatchOp.\(name) of type string")
      }
      guard let path = members["path"]?.stringValue.flatMap(JSONPointer.init(parsing:)) else {
        throw .notApplicable("an operation of the patch lacks a valid path")
      }
      var from: JSONPointer?
      if let text = members["from"]?.stringValue {
        guard let pointer = JSONPointer(parsing: text) else {
          throw .notApplicable("\(text) is not a valid JSON pointer")
        }
        from = pointer
      }
      operations.append(
        Operation(
          name: members["op"]?.stringValue ?? "", path: path, from: from,
          value: members["value"] ?? .null))
    }
    return operations
  }

  /// Where it throws, the document is left half edited.
  private static func perform(
    _ operation: Operation, on document: inout JSONValue, _ growth: inout Growth
  ) throws(PatchError) {
    let path = operation.path.tokens[...]
    switch operation.name {
    case "add":
      try growth.add(operation.value, below: path.count)
      try operation.add(operation.value, at: path, in: &document)
    case "remove": _ = try operation.remove(at: path, in: &document)
    case "replace":
      try growth.add(operation.value, below: path.count)
      if path.isEmpty {
        document = operation.value
      } else {
        try operation.replace(with: operation.value, at: path, in: &document)
      }
    case "test":
      let found = try operation.value(at: path, in: document) ?? .null
      guard equal(found, operation.value) else {
        throw .testFailed("testing value \(operation.path) failed: test failed")
      }
    case "move":
      guard let from = operation.from?.tokens[...] else {
        throw .notApplicable("a move operation needs 'from'")
      }
      let moved = try operation.remove(at: from, in: &document)
      try operation.add(moved, at: path, in: &document)
      try growth.move(down: path.count - from.count, in: document)
    case "copy":
      guard let from = operation.from?.tokens[...] else {
        throw .notApplicable("a copy operation needs 'from'")
      }
      let copied = try operation.value(at: from, in: document) ?? .null
      try growth.copy(copied, below: path.count)
      try operation.add(copied, at: path, in: &document)
    default: throw .notApplicable("Unexpected kind: \(operation.name)")
    }
  }

  /// Numbers compare by value, so that 1 equals 1.0.
  private static func equal(_ left: JSONValue, _ right: JSONValue) -> Bool {
    if left == right { return true }
    if let left = left.doubleValue, let right = right.doubleValue { return left == right }
    return false
  }
}
