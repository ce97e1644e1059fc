import JSONDocument
import KubernetesCore
import KubernetesSchema

extension FieldValidation {
  /// Returns the unknown fields and the first type mismatch of an object, without changing it.
  public static func check(
    _ object: JSONValue, resource: ResourceInfo, catalogue: Catalogue = .shared
  ) -> Findings {
    var copy = object
    return prune(&copy, resource: resource, catalogue: catalogue)
  }

  /// Prunes a custom resource by its structural schema, or normalizes a built-in object.
  ///
  /// - Parameter stored: An already pruned object. Subtrees shared with it are skipped.
  /// - Returns: The unknown fields. If it has a `mismatch`, the object is unusable.
  @discardableResult
  public static func prune(
    _ object: inout JSONValue, resource: ResourceInfo, stored: JSONValue? = nil,
    catalogue: Catalogue = .shared
  ) -> Findings {
    if let custom = resource.custom { return custom.prune(&object) }
    return normalize(&object, typeName: resource.typeName, stored: stored, catalogue: catalogue)
  }
}
