import APIRegistry
import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

// Rules with `matchPolicy: Equivalent` may name another version than the request does.
extension AdmissionRequest {
  /// Returns the version that `matches` accepts, preferring the request's own; `nil` if there is none.
  func matchingVersion(
    _ attributes: AdmissionAttributes, isExact: Bool, matches: (AdmissionAttributes) -> Bool
  ) -> ResourceInfo? {
    if matches(attributes) { return resource }
    guard !isExact else { return nil }
    return cluster.equivalents(of: resource).first { other in
      var converted = attributes
      converted.resource = other.gvr
      return matches(converted)
    }
  }

  /// Returns the version in which a policy sees the request; `nil` if it or its binding does not match.
  func matchingVersion(
    _ attributes: AdmissionAttributes, _ policy: PolicyHead, _ binding: PolicyBinding
  ) -> ResourceInfo? {
    let bound = matchingVersion(attributes, isExact: binding.isExact) { binding.matches($0) }
    guard bound != nil else { return nil }
    return matchingVersion(attributes, isExact: policy.isExact) { policy.matches($0) }
  }

  /// Converts the attributes and their objects to an equivalent version.
  func convert(_ attributes: AdmissionAttributes, to other: ResourceInfo) async throws(APIStatus)
    -> AdmissionAttributes
  {
    guard resource.gvr != other.gvr else { return attributes }
    var converted = attributes
    converted.requested = .init(resource: attributes.resource, kind: attributes.kind)
    converted.resource = other.gvr
    // A Scale does not depend on its parent's version.
    guard attributes.subresource != "scale" else { return converted }
    converted.kind = TypeInfo.GroupVersionKind(
      group: other.group, version: other.version, kind: other.kind)
    if let object = attributes.object {
      converted.object = try await cluster.convert(object, from: resource, to: other)
    }
    if let object = attributes.oldObject {
      converted.oldObject = try await cluster.convert(object, from: resource, to: other)
    }
    return converted
  }
}
