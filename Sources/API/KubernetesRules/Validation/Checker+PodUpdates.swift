import JSONDocument
import KubernetesSchema

/// What of a pod can still change.
extension Validation.Checker {
  private static let changeable =
    "pod updates may not change fields other than `spec.containers[*].image`,"
    + "`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only "
    + "additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set "
    + "to 1 if it was previously negative)"

  mutating func podUpdate(_ old: JSONValue) {
    podAnnotationsUpdate(old)
    for list in ["containers", "initContainers"] {
      let count = value("spec.\(list)")?.arrayValue?.count ?? 0
      if count != old.at("spec", list)?.arrayValue?.count ?? 0 {
        return add(
          .forbidden("spec.\(list)", "pod updates may not add or remove containers"))
      }
    }
    guard isDeadlineKept(old) else { return }
    tolerationsUpdate(old)
    gatesUpdate(old)
    let isHeldBack = !(old.at("spec", "schedulingGates")?.arrayValue ?? []).isEmpty
    if isHeldBack { placementUpdate(old) }
    let before = old["spec"] ?? .null
    var now = Self.withoutChanges(
      to: ["activeDeadlineSeconds", "tolerations", "schedulingGates"], ofContainers: "image",
      mayMove: isHeldBack, in: object["spec"], from: before)
    let grace = "terminationGracePeriodSeconds"
    if (before[grace]?.intValue ?? 0) < 0, now[grace] == 1 { now[grace] = before[grace] }
    if now != before {
      add(
        .forbidden(
          "spec", Self.changeable + HeldForm.difference(from: before, to: now, "core.v1.PodSpec")))
    }
  }

  /// A pod's specification as it would be if what may change, or is judged by itself, were as it was.
  ///
  /// - Parameters:
  ///   - member: what may change of containers.
  ///   - mayMove: whether it may be told to run elsewhere.
  static func withoutChanges(
    to keys: [String], ofContainers member: String, mayMove: Bool, in spec: JSONValue?,
    from old: JSONValue?
  ) -> JSONValue {
    guard var spec, spec.objectValue != nil else { return spec ?? .null }
    for key in keys + (mayMove ? ["nodeSelector"] : []) { spec[key] = old?[key] }
    if mayMove {
      spec.set(old?.at("affinity", "nodeAffinity"), at: "affinity", "nodeAffinity")
      if spec["affinity"] == [:] { spec["affinity"] = old?["affinity"].map { _ in [:] } }
    }
    for list in ["containers", "initContainers"] {
      guard case .array(var containers)? = spec[list] else { continue }
      for (index, before) in zip(containers.indices, old?[list]?.arrayValue ?? []) {
        containers[index][member] = before[member]
      }
      spec[list] = .array(containers)
    }
    return spec
  }

  /// A deadline may come, and come nearer; false where it is such that upstream looks no further.
  private mutating func isDeadlineKept(_ old: JSONValue) -> Bool {
    let field = "spec.activeDeadlineSeconds"
    let before = old.at("spec", "activeDeadlineSeconds")?.intValue
    guard let now = value(field)?.intValue else {
      if before != nil {
        add(.invalid(field, nil, "must not update from a positive integer to nil value"))
      }
      return true
    }
    let count = errors.count
    within(.int(now), field, 0...Int64(Int32.max))
    if errors.count == count, let before, now > before {
      add(.invalid(field, .int(now), "must be less than or equal to previous value"))
    }
    return errors.count == count
  }

  private mutating func tolerationsUpdate(_ old: JSONValue) {
    func withoutTime(_ tolerations: JSONValue?) -> [JSONValue] {
      (tolerations?.arrayValue ?? []).map { toleration in
        var toleration = toleration
        toleration["tolerationSeconds"] = nil
        return toleration
      }
    }
    let now = Set(withoutTime(value("spec.tolerations")))
    guard !withoutTime(old.at("spec", "tolerations")).allSatisfy(now.contains) else { return }
    add(
      .forbidden(
        "spec.tolerations", "existing toleration can not be modified except its tolerationSeconds"))
  }

  /// Gates only go.
  private mutating func gatesUpdate(_ old: JSONValue) {
    let gates = Set(
      (old.at("spec", "schedulingGates")?.arrayValue ?? []).compactMap { $0["name"]?.stringValue })
    let names = (value("spec.schedulingGates")?.arrayValue ?? []).map {
      $0["name"]?.stringValue ?? ""
    }
    let positions = Dictionary(zip(names, names.indices)) { $1 }
    for (index, name) in names.enumerated()
    where !gates.contains(name) && positions[name] == index {
      add(
        .forbidden(
          "spec.schedulingGates[\(index)].name",
          "only deletion is allowed, but found new scheduling gate '\(name)'"))
    }
  }

  /// Where a pod that is held back may run can only be narrowed (KEP-3838).
  private mutating func placementUpdate(_ old: JSONValue) {
    let selector = value("spec.nodeSelector")
    for (key, label) in old.at("spec", "nodeSelector")?.objectValue ?? [:]
    where selector?[key] != label {
      add(
        .invalid(
          "spec.nodeSelector", selector ?? [:],
          "only additions to spec.nodeSelector are allowed (no mutations or deletions)"))
      break
    }
    let path = [
      "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
      "nodeSelectorTerms",
    ]
    let field = "spec.\(path.joined(separator: "."))"
    let before = old["spec"]?.at(path: path)?.arrayValue ?? []
    let now = object["spec"]?.at(path: path)?.arrayValue ?? []
    guard !before.isEmpty else { return }
    guard now.count == before.count else {
      return add(
        .invalid(
          field, now.isEmpty ? nil : .array(now),
          "no additions/deletions to non-empty NodeSelectorTerms list are allowed"))
    }
    for (index, (was, term)) in zip(before, now).enumerated() {
      let isKept = ["matchExpressions", "matchFields"].allSatisfy { list in
        let rules = was[list]?.arrayValue ?? []
        return (term[list]?.arrayValue ?? []).starts(with: rules)
      }
      // A term without rules selects nothing; with rules it would select more.
      let isEmpty = ["matchExpressions", "matchFields"].allSatisfy {
        (was[$0]?.arrayValue ?? []).isEmpty
      }
      if !isKept || isEmpty && term != was {
        add(
          .invalid(
            "\(field)[\(index)]", term, "only additions are allowed (no mutations or deletions)"))
      }
    }
  }
}
