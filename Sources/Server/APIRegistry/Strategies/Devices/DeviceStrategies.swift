import JSONDocument
import KubernetesCore

final class ResourceClaimStrategy: ResourceStrategy {
  let subresources: [String: Subresource] = [
    "status": .status(preserving: Subresource.userMetadataAndDeletion, hasTable: false)
  ]
  let nullableLists: [[String]] = [["spec", "devices", "requests"]]

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    if subresource == "status" { ClaimStatusChange.dropDeallocatedDevices(from: &new, old: old) }
  }

  func validate(_ claim: JSONValue, _ write: WriteRequest, errors: inout [FieldError]) {
    guard let old = write.old else {
      errors += write.registry.adminAccessErrors(in: claim["spec"], namespace: claim.meta.namespace)
      return
    }
    guard write.subresource == "status" else { return }
    let denials = write.registry.claimStatusAuthorizationErrors(
      claim, old: old, verb: write.isPatch ? "patch" : "update", write.context.user)
    errors = denials + errors
  }
}

final class ResourceClaimTemplateStrategy: ResourceStrategy {
  let nullableLists: [[String]] = [["spec", "spec", "devices", "requests"]]

  func validate(_ template: JSONValue, _ write: WriteRequest, errors: inout [FieldError]) {
    guard write.old == nil else { return }
    errors += write.registry.adminAccessErrors(
      in: template.at("spec", "spec"), namespace: template.meta.namespace)
  }
}

final class ResourceSliceStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration
  // KEP-5491, list attributes, and KEP-5517, node allocatable resources.
  let disabledFields: [[String]] =
    ["bools", "ints", "strings", "versions"].map {
      ["spec", "devices", "*", "attributes", "*", $0]
    }
    + [["spec", "devices", "*", "nodeAllocatableResourceMappings"]]

  func completeCreate(_ slice: inout JSONValue, _ context: RequestContext) {
    Self.defaultTaintTimes(of: &slice)
  }

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    Self.defaultTaintTimes(of: &new)
  }

  /// Sets a missing `timeAdded` of a device taint to the current time.
  private static func defaultTaintTimes(of slice: inout JSONValue) {
    let lacksTime: (JSONValue) -> Bool = { $0["timeAdded"] == nil }
    var devices = slice.at("spec", "devices")?.arrayValue ?? []
    guard devices.contains(where: { $0["taints"]?.arrayValue?.contains(where: lacksTime) ?? false })
    else { return }
    let now = JSONValue.string(WallClock.now())
    for index in devices.indices {
      guard var taints = devices[index]["taints"]?.arrayValue else { continue }
      for position in taints.indices where lacksTime(taints[position]) {
        taints[position]["timeAdded"] = now
      }
      devices[index]["taints"] = .array(taints)
    }
    slice.set(.array(devices), at: "spec", "devices")
  }
}
