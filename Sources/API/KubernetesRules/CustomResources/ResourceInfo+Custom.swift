import KubernetesCore

extension ResourceInfo {
  /// The compiled CRD version of a custom resource; nil for a built-in resource.
  public var custom: CustomResource? {
    guard let definition else { return nil }
    return definition.compiled as? CustomResource
  }
}
