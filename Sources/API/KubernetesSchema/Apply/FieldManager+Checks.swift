import JSONDocument

extension FieldManager {
  /// - Throws: a text that says which field doesn't fit the schema.
  public func check(_ configuration: JSONValue) throws(FieldMismatch) {
    if let problem = schema.mismatch(of: configuration) {
      throw FieldMismatch(description: problem)
    }
  }

  /// Why nobody can apply to an object that nobody manages; nil where that can be done.
  public func problem(ofUnmanaged object: JSONValue) -> String? {
    guard object.at("metadata", "managedFields") == nil, schema.fields(of: object).hasPositions
    else { return nil }
    return schema.mismatch(of: object, allowsDuplicates: true)
  }
}

/// Why a configuration can't be applied.
public struct FieldMismatch: Error, CustomStringConvertible {
  public var description: String
}
