import JSONDocument

extension ApiextensionsV1.CustomResourceDefinition {
  /// The versions that the API serves.
  ///
  /// Empty until the CRD is established under its own plural. A built-in resource takes precedence
  /// over a version with the same URL.
  public var servedVersions: [ApiextensionsV1.CustomResourceDefinitionVersion] {
    let isEstablished = status.conditions.contains {
      $0.type == "Established" && $0.status == "True"
    }
    let plural = spec.names.plural
    guard isEstablished, status.acceptedNames.plural == plural else { return [] }
    return spec.versions.filter { version in
      let url = GroupVersionResource(group: spec.group, version: version.name, resource: plural)
      return version.served == true && BuiltInResources.resource(url) == nil
    }
  }
}
