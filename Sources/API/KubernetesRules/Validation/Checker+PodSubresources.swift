import JSONDocument
import KubernetesSchema

extension Validation.Checker {
  /// What a pod's `ephemeralcontainers` may do: add containers, never change or remove one.
  mutating func ephemeralContainersUpdate(_ old: JSONValue) {
    if old.isMirrorPod {
      errors = [.forbidden(Self.wholeObject, "static pods do not support ephemeral containers")]
      return
    }
    pod()
    podAnnotationsUpdate(old)
    let field = "spec.ephemeralContainers"
    let now = Dictionary(
      (value(field)?.arrayValue ?? []).map { ($0["name"] ?? "", $0) }
    ) { _, last in last }
    for before in old.at("spec", "ephemeralContainers")?.arrayValue ?? [] {
      let container = now[before["name"] ?? ""]
      guard container != before else { continue }
      let name = before["name"]?.stringValue ?? ""
      let change =
        container.map {
          "changed" + HeldForm.difference(from: before, to: $0, "core.v1.EphemeralContainer")
        } ?? "removed\n"
      add(.forbidden(field, "existing ephemeral containers \"\(name)\" may not be \(change)"))
    }
  }

  /// `resize` changes the processors and the memory of containers, or of the pod as a whole.
  mutating func resize(_ old: JSONValue) {
    // Nothing else is said of pods that can't be resized at all.
    for (kind, isSuch) in [
      ("static", old.isMirrorPod), ("windows", old.at("spec", "os", "name") == "windows"),
    ] where isSuch {
      errors = [.forbidden(Self.wholeObject, "\(kind) pods cannot be resized")]
      return
    }
    pod()
    if !Self.isResizable(old) {
      add(.forbidden("spec", "Pod running on node without support for resize"))
    }
    podResize(from: old.at("spec", "resources"), to: value("spec.resources"))
    guard hasContainers(of: old) else { return }
    for list in Self.resizedLists {
      let before = old.at("spec", list)?.arrayValue ?? []
      let now = object.at("spec", list)?.arrayValue ?? []
      for (index, (was, new)) in zip(before, now).enumerated() {
        containerResize(from: was, to: new, list, "spec.\(list)[\(index)]")
      }
    }
  }

  /// A node that doesn't say what a running container has can't give it anything else.
  private static func isResizable(_ pod: JSONValue) -> Bool {
    let statuses = pod.at("status", "containerStatuses")?.arrayValue ?? []
    guard let running = statuses.first(where: { $0.at("state", "running") != nil }) else {
      return true
    }
    return running["resources"] != nil
  }

  /// What a pod has as a whole (KEP-5419).
  private mutating func podResize(from old: JSONValue?, to new: JSONValue?) {
    let field = "spec.resources"
    guard [old, new].contains(where: { $0?["requests"] != nil || $0?["limits"] != nil }) else {
      return
    }
    if old != nil, new == nil {
      return add(.forbidden(field, "pod-level resources cannot be removed"))
    }
    if !resizes(from: old, to: new, field, what: "pod-level resource") {
      add(.forbidden("spec", "only cpu and memory resources are mutable at pod-level"))
    }
  }

  private mutating func containerResize(
    from old: JSONValue, to new: JSONValue, _ list: String, _ field: String
  ) {
    let isKept = resizes(
      from: old["resources"], to: new["resources"], "\(field).resources", what: "resource")
    // To upstream whoever has a claim becomes another by losing it here.
    let isFixedKept =
      isKept && old["resizePolicy"] ?? [] == new["resizePolicy"] ?? []
      && old.at("resources", "claims") ?? [] == []
    guard list == "initContainers" else {
      if !isFixedKept { add(.forbidden("spec", "only cpu and memory resources are mutable")) }
      return
    }
    if !isFixedKept {
      add(
        .forbidden(
          field, "only cpu and memory resources for init or sidecar containers are mutable"))
    }
    let isChanged = !isFixedKept || old["resources"] ?? [:] != new["resources"] ?? [:]
    // Who runs once isn't started again.
    if isChanged, new["restartPolicy"] != "Always", Self.restartsOnResize(new) {
      add(
        .forbidden(
          field,
          "non-sidecar init containers with a resize policy of RestartContainer cannot be resized"))
    }
  }

  /// Whether nothing but processors and memory changes; what there is of these may not go.
  private mutating func resizes(
    from old: JSONValue?, to new: JSONValue?, _ field: String, what: String
  ) -> Bool {
    var isKept = true
    for kind in ["requests", "limits"] {
      let before = old?[kind]?.objectValue ?? [:]
      let now = new?[kind]?.objectValue ?? [:]
      if before.contains(where: { !now.contains($0.0) }) {
        add(.forbidden("\(field).\(kind)", "\(what) \(kind) cannot be removed"))
      }
      if before.withoutResizable != now.withoutResizable { isKept = false }
    }
    return isKept
  }

  private static let resizedLists = ["containers", "initContainers"]

  /// Whether the pod has the containers that it had, in their order; says what is different.
  private mutating func hasContainers(of old: JSONValue) -> Bool {
    var isSame = true
    for list in Self.resizedLists {
      let before = old.at("spec", list)?.arrayValue ?? []
      let now = object.at("spec", list)?.arrayValue ?? []
      if before.count != now.count {
        add(.forbidden("spec.\(list)", "\(list) may not be added or removed on resize"))
        isSame = false
        continue
      }
      for (index, (was, new)) in zip(before, now).enumerated() where was["name"] != new["name"] {
        add(
          .forbidden(
            "spec.\(list)[\(index)].name", "\(list) may not be renamed or reordered on resize"))
        isSame = false
      }
    }
    return isSame
  }
}

extension JSONObject {
  /// Amounts of resources less those that a running pod can be given more or less of.
  fileprivate var withoutResizable: JSONObject {
    JSONObject(filter { !Validation.Checker.resizable.contains($0.0) })
  }
}
