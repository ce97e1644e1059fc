import JSONDocument
import KubernetesCore
import KubernetesSchema

/// What may change of claims, and what is said of them.
extension Validation.Checker {
  private static let classAnnotation = "volume.beta.kubernetes.io/storage-class"

  mutating func persistentVolumeClaimUpdate(_ old: JSONValue) {
    var now = object["spec"] ?? .null
    let before = old["spec"] ?? .null
    let size = now.at("resources", "requests", "storage")
    let sizeBefore = before.at("resources", "requests", "storage")
    // Only what is bound to a volume can grow, or get another class of attributes.
    if object.at("status", "phase") == "Bound" {
      now.set(sizeBefore, at: "resources", "requests", "storage")
      now["volumeAttributesClassName"] = before["volumeAttributesClassName"]
    }
    // The binder names the volume; a class may be named where there was none.
    for key in ["volumeName", "storageClassName"] where before[key] == nil { now[key] = nil }
    classAnnotation(old)
    if now != before {
      add(
        .forbidden(
          "spec",
          "spec is immutable after creation except resources.requests and "
            + "volumeAttributesClassName for bound claims"
            + HeldForm.difference(from: before, to: now, "core.v1.PersistentVolumeClaimSpec")))
    }
    shrinkage(from: sizeBefore, to: size, capacity: old.at("status", "capacity", "storage"))
    let mode = value("spec.volumeMode")
    if mode != old.at("spec", "volumeMode") {
      add(.invalid("volumeMode", mode, "field is immutable"))
    }
    // What the volume has already can be exchanged, not given up.
    guard old.at("status", "currentVolumeAttributesClassName") != nil,
      (value("spec.volumeAttributesClassName")?.stringValue ?? "").isEmpty
    else { return }
    let form = value("spec.volumeAttributesClassName") == nil ? "nil" : "empty string"
    add(
      .forbidden(
        "spec.volumeAttributesClassName",
        "update to \(form) is forbidden when status.currentVolumeAttributesClassName is not nil"))
  }

  /// The class was an annotation before it was a field. It can't change there either, but move.
  private mutating func classAnnotation(_ old: JSONValue) {
    let now = object.at("metadata", "annotations", Self.classAnnotation)?.stringValue ?? ""
    let before = old.at("metadata", "annotations", Self.classAnnotation)?.stringValue ?? ""
    let field: JSONValue = .string(before)
    let isMoved =
      now.isEmpty && old.at("spec", "storageClassName") == nil
      && value("spec.storageClassName") == field
    if now != before, !isMoved {
      add(
        .invalid(
          "metadata.annotations.\(Self.classAnnotation)", .string(now), "field is immutable"))
    }
  }

  /// A claim asks for less again only while its volume has not grown that far.
  private mutating func shrinkage(
    from before: JSONValue?, to now: JSONValue?, capacity: JSONValue?
  ) {
    func amount(_ value: JSONValue?) -> Quantity { value?.quantity ?? .zero }
    if amount(now) < amount(before), amount(now) <= amount(capacity) {
      add(
        .forbidden(
          "spec.resources.requests.storage", "field can not be less than status.capacity"))
    }
  }

  /// How far a volume's growth has come.
  private static let resizeStates = [
    "ControllerResizeInProgress", "ControllerResizeInfeasible", "NodeResizePending",
    "NodeResizeInProgress", "NodeResizeInfeasible",
  ]

  mutating func persistentVolumeClaimStatus() {
    for (name, amount) in value("status.capacity")?.objectValue ?? [:] {
      valid(amount, "status.capacity[\(name)]")
    }
    let states = "status.allocatedResourceStatuses"
    for (name, state) in value(states)?.objectValue ?? [:] {
      claimedResource(name, states)
      if !Self.resizeStates.contains(state.stringValue ?? "") {
        add(.notSupported(states, .string(name), Self.resizeStates))
      }
    }
    let amounts = "status.allocatedResources"
    for (name, amount) in value(amounts)?.objectValue ?? [:]
    where claimedResource(name, amounts) {
      valid(amount, "\(amounts)[\(name)]")
    }
  }

  /// - Returns: whether a claim can have it: storage, or what somebody else has named.
  @discardableResult
  private mutating func claimedResource(_ name: String, _ field: String) -> Bool {
    let problems = NameRules.qualifiedName(name)
    add(problems, field, .string(name))
    if problems.isEmpty, name != "storage", Self.isNative(name) {
      add(.notSupported(field, .string(name), ["storage"]))
      return false
    }
    return problems.isEmpty
  }

  private mutating func valid(_ amount: JSONValue, _ field: String) {
    if amount.quantity?.isNegative == true {
      add(.invalid(field, amount, "must be a valid resource quantity"))
    }
  }
}
