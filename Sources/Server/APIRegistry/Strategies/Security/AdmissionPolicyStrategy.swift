import JSONDocument
import KubernetesCore

/// The strategy of validating and mutating admission policies and their bindings.
final class AdmissionPolicyStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.tracksGeneration, .requiresResourceVersion]
  let subresources: [String: Subresource] = [
    "status": .status(preserving: Subresource.userMetadataAndDeletion)
  ]

  func referenceErrors(in object: JSONValue, _ write: WriteRequest) async throws(APIStatus)
    -> [FieldError]
  {
    try await write.registry.parameterAuthorizationErrors(
      object, old: write.old, write.info, write.context.user)
  }
}
