import JSONDocument
import KubernetesCore
import KubernetesRules

// What a change may change: which parts of an object come from its sender, and which stay.
extension Registry {
  /// Restricts a sent object to the subresource's scope, and runs the strategy and defaulting.
  func prepared(
    _ sent: JSONValue, old: JSONValue, _ rules: Subresource, _ write: WriteRequest,
    isApply: Bool = false
  ) throws(APIStatus) -> JSONValue {
    try checkUID(of: sent, old: old, write)
    var new = sent
    let defaultsFirst = write.info.defaultsOnlyWhenDecoded
    // As upstream, an apply that changes no value adds no default.
    if defaultsFirst, !isApply || !Self.differInOwnersAtMost(sent, old) {
      Defaulting.apply(to: &new, resource: write.info)
    }
    rules.scope.restrict(&new, old: old)
    preserveMetadata(of: &new, old: old, rules)
    DisabledFields.drop(write.strategy.disabledFields, from: &new, old: old)
    write.strategy.prepareForUpdate(&new, old: old, subresource: write.subresource, write.info)
    if !defaultsFirst { Defaulting.apply(to: &new, resource: write.info, stored: old) }
    try write.info.checkDefaultedSize(of: new)
    return new
  }

  private static func differInOwnersAtMost(_ new: JSONValue, _ old: JSONValue) -> Bool {
    var new = new
    new.set(old.at("metadata", "managedFields"), at: "metadata", "managedFields")
    return new == old
  }

  private func checkUID(of new: JSONValue, old: JSONValue, _ write: WriteRequest) throws(APIStatus)
  {
    let uid = new.meta.uid
    guard !uid.isEmpty, uid != old.meta.uid else { return }
    let (info, name) = (write.info, write.requestName)
    if write.isPatch {
      let error = FieldError.invalid("metadata.uid", .string(uid), "field is immutable")
      throw APIStatus.invalid(
        kind: info.kind, group: info.errorGroup, name: name, errors: [error, error])
    }
    throw .preconditionFailed(
      "UID", info.gvr, namespace: old.meta.namespace, name: name, asked: uid, found: old.meta.uid)
  }

  private func preserveMetadata(of new: inout JSONValue, old: JSONValue, _ rules: Subresource) {
    let kept =
      ["uid", "creationTimestamp", "generation", "resourceVersion"] + rules.preservedMetadata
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

  /// Increments `metadata.generation` if the kind tracks it and the desired state changes.
  func incrementGeneration(of new: inout JSONValue, old: JSONValue, _ write: WriteRequest) {
    guard write.strategy.traits.contains(.incrementsGeneration) else { return }
    let ignored: Set<String> = ["metadata", "status", "kind", "apiVersion"]
    var isChanged = false
    for (name, value) in new.objectValue ?? JSONObject() where !ignored.contains(name) {
      if old[name] != value { isChanged = true }
    }
    for (name, _) in old.objectValue ?? JSONObject() where !ignored.contains(name) {
      if new[name] == nil { isChanged = true }
    }
    guard isChanged || write.strategy.changesDesiredState(new, old: old, write.info) else { return }
    let generation = old.at("metadata", "generation")?.intValue ?? 0
    new.set(.int(generation &+ 1), at: "metadata", "generation")
  }
}
