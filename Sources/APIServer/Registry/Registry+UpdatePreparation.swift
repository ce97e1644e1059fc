import JSONDocument
import KubernetesAPI

// What a change may change: which parts of an object come from its sender, and which stay.
extension Registry {
  /// What becomes of an object that is sent: of what the subresource may write, with defaults.
  func prepared(_ sent: JSONValue, _ change: Change) throws(APIStatus) -> JSONValue {
    let (old, info) = (change.old, change.info)
    var new = sent
    try prepareForUpdate(
      &new, old: old, info, name: change.name, subresource: change.subresource,
      isPatch: change.isPatch)
    Preparation.update(&new, old: old, info, subresource: change.subresource)
    Defaulting.apply(to: &new, resource: info, stored: old)
    return new
  }

  private func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, _ info: ResourceInfo, name: String,
    subresource: String, isPatch: Bool
  ) throws(APIStatus) {
    let uid = new.uid
    if !uid.isEmpty, uid != old.uid, isPatch {
      let error = FieldError.invalid("metadata.uid", .string(uid), "field is immutable")
      throw APIStatus.invalid(
        kind: info.kind, group: info.errorGroup, name: name, errors: [error, error])
    }
    if !uid.isEmpty, uid != old.uid {
      throw .preconditionFailed(
        "UID", info.gvr, namespace: old.namespace, name: name, asked: uid, found: old.uid)
    }
    let kept =
      ["uid", "creationTimestamp", "generation", "resourceVersion"]
      + MetadataScope(info, subresource: subresource).preserved
    switch subresource {
    case _ where info.isCertificateRequests:
      CertificateRequests.prepareUpdate(
        &new, old: old, subresource: subresource, now: WallClock.now())
    case "":
      if info.subresource("status") != nil, !info.writesStatus { new["status"] = old["status"] }
      if info.isNamespaces { new.set(old.at("spec", "finalizers"), at: "spec", "finalizers") }
      if info.isDefinitions { Self.noteStorageVersion(&new) }
    case "status":
      // Only status and metadata come from the caller.
      var merged = old
      merged["metadata"] = new["metadata"]
      merged["status"] = new["status"]
      if info.isPods, merged.at("status", "qosClass") == nil {
        merged.set(old.at("status", "qosClass"), at: "status", "qosClass")
      }
      new = merged
    case "finalize": new["status"] = old["status"]
    case "ephemeralcontainers", "resize":
      new = PodParts.replacing(subresource, of: old, from: new)
    default: break
    }
    new["kind"] = old["kind"]
    new["apiVersion"] = old["apiVersion"]
    let before = old["metadata"]?.objectValue ?? [:]
    new.editMetadata { metadata in
      for name in kept { metadata[name] = before[name] }
      Self.keepDeletion(&metadata, before)
      for name in ["selfLink", "managedFields"] { metadata[name] = nil }
    }
    new.dropEmptyMetadata()
  }

  /// That an object is being deleted stays so; what else is said of it is for validation to refuse.
  private static func keepDeletion(_ metadata: inout JSONObject, _ before: JSONObject) {
    let (time, seconds) = ("deletionTimestamp", "deletionGracePeriodSeconds")
    let isDeleted = before[time]?.isNull == false
    if isDeleted || metadata[time]?.isNull ?? true { metadata[time] = before[time] }
    if metadata[seconds]?.isNull ?? true { metadata[seconds] = before[seconds] }
  }

  func bumpGeneration(
    _ new: inout JSONValue, old: JSONValue, _ info: ResourceInfo, subresource: String
  ) {
    // Where a pod runs is not what its owner wants of it.
    guard info.tracksGeneration || info.countsChanges,
      info.groupResource != "priorityclasses.scheduling.k8s.io",
      subresource != "status", subresource != "binding"
    else { return }
    var ignored: Set<String> = ["metadata", "status", "kind", "apiVersion"]
    // Without a subresource of its own the status is part of what is wanted.
    if let custom = info.custom, !custom.hasStatus { ignored.remove("status") }
    var isChanged = false
    for (name, value) in new.objectValue ?? JSONObject() where !ignored.contains(name) {
      if old[name] != value { isChanged = true }
    }
    for (name, _) in old.objectValue ?? JSONObject() where !ignored.contains(name) {
      if new[name] == nil { isChanged = true }
    }
    // A deployment hands its annotations on, so that they count as desired state; what a slice is
    // part of is in its labels.
    if info.gvr == .deployments, new.annotations != old.annotations { isChanged = true }
    if info.gvr == .endpointSlices, new.labels != old.labels { isChanged = true }
    guard isChanged else { return }
    let generation = old.at("metadata", "generation")?.intValue ?? 0
    new.set(.int(generation &+ 1), at: "metadata", "generation")
  }
}
