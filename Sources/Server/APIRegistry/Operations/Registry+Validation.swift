import JSONDocument
import KubernetesCore
import KubernetesRules

extension Registry {
  /// Validates a prepared object with the rules of its kind and with its strategy.
  ///
  /// - Parameters:
  ///   - old: The stored object with equal quantities in their new notation; `nil` for a create.
  ///   - isKnownValid: Whether everything but the metadata has been validated before.
  /// - Throws: 422 with all errors.
  func validate(
    _ object: JSONValue, old: JSONValue? = nil, _ write: WriteRequest, isKnownValid: Bool = false
  ) async throws(APIStatus) {
    let converts = write.strategy.traits.contains(.validatesStorageVersion)
    let validated = converts ? storageForm(object, write.info) : object
    var errors: [FieldError]
    if let old {
      errors = Validation.update(
        new: validated, old: converts ? storageForm(old, write.info) : old, resource: write.info,
        subresource: write.subresource, allowsPrivileged: configuration.allowPrivileged)
    } else {
      errors = Validation.create(
        validated, resource: write.info, isKnownValid: isKnownValid,
        allowsPrivileged: configuration.allowPrivileged)
    }
    write.strategy.validate(object, write, errors: &errors)
    if errors.isEmpty, write.subresource.isEmpty {
      errors = try await write.strategy.referenceErrors(in: object, write)
    }
    guard !errors.isEmpty else { return }
    throw .invalid(
      kind: write.info.kind, group: write.info.errorGroup,
      name: old == nil ? object.meta.name : write.requestName, errors: errors)
  }
}
