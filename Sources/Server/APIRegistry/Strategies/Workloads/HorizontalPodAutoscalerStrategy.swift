import JSONDocument
import KubernetesCore
import KubernetesRules

/// The strategy of HorizontalPodAutoscalers. Version v1 carries the fields of v2 in annotations,
/// which belong to the spec or the status like the fields that they stand for.
final class HorizontalPodAutoscalerStrategy: ResourceStrategy {
  let traits: ResourceTraits = .validatesStorageVersion

  func prepareForCreate(_ object: inout JSONValue, _ context: RequestContext) {
    AutoscalerConversion.keep(.status, of: nil, in: &object)
  }

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    AutoscalerConversion.keep(subresource.isEmpty ? .status : .spec, of: old, in: &new)
  }

  func convert(_ object: inout JSONValue, to version: GroupVersionResource) {
    if version.version == "v1" {
      AutoscalerConversion.toV1(&object)
    } else {
      AutoscalerConversion.toV2(&object)
    }
  }

  func addConversionDefaults(to object: inout JSONValue, from version: GroupVersionResource) {
    guard version.version == "v1", object.at("spec", "metrics") == nil else { return }
    object.set(AutoscalerConversion.usualMetrics, at: "spec", "metrics")
  }
}
