import JSONDocument
import KubernetesCore
import KubernetesSchema

/// What keeps pods running from a template.
extension Validation.Checker {
  static let mismatch = "`selector` does not match template `labels`"

  /// The selector, and whether the template's labels are such that it selects them.
  ///
  /// - Parameter invalid: what is said of a selector with faults, besides them; nil for nothing.
  /// - Returns: whether upstream looks at the template: not with such a selector, if it says so.
  @discardableResult
  private mutating func selectorOfTemplate(empty: String, invalid: String?) -> Bool {
    let labels = value("spec.template.metadata.labels")
    guard let selector = value("spec.selector") else {
      // A selector that is missing matches no template.
      if invalid != nil { add(.required("spec.selector")) }
      add(.invalid("spec.template.metadata.labels", labels, Self.mismatch))
      return true
    }
    let before = errors.count
    self.selector(selector, "spec.selector")
    let isValid = errors.count == before
    let shown = isValid ? selector : HeldForm.of(selector, "meta.v1.LabelSelector")
    let selected = LabelSelector(object: selector)
    guard !selected.isEverything else {
      add(.invalid("spec.selector", selector, empty))
      return true
    }
    if !isValid {
      guard let invalid else { return true }
      add(.invalid("spec.selector", shown, invalid))
      return false
    } else if !selected.matches(labels?.objectValue) {
      add(.invalid("spec.template.metadata.labels", labels, Self.mismatch))
    }
    return true
  }

  /// A template of pods that never end by themselves.
  private mutating func lastingTemplate(_ template: JSONValue?, owner: String) {
    podTemplate(at: "spec.template", template)
    if let policy = template?.at("spec", "restartPolicy"), policy != "Always" {
      add(.notSupported("spec.template.spec.restartPolicy", policy, ["Always"]))
    }
    if template?.at("spec", "activeDeadlineSeconds") != nil {
      add(
        .forbidden(
          "spec.template.spec.activeDeadlineSeconds",
          "activeDeadlineSeconds in \(owner) is not Supported"))
    }
  }

  mutating func selectorUpdate(_ old: JSONValue) {
    immutable("spec.selector", old.at("spec", "selector"), as: "meta.v1.LabelSelector")
  }

  private func isZero(_ value: JSONValue?) -> Bool {
    switch IntOrString(value) {
    case .int(let number)?: number == 0
    // Text that is no percentage counts as the number that it may be.
    case .string(let text)?: IntOrString(value)?.percent ?? Int(text) ?? 0 == 0
    case nil: true
    }
  }

  mutating func deployment() {
    notNegative(value("spec.replicas"), "spec.replicas")
    if selectorOfTemplate(
      empty: "empty selector is invalid for deployment", invalid: "invalid label selector")
    {
      lastingTemplate(value("spec.template"), owner: "ReplicaSet")
    }
    let strategy = value("spec.strategy")
    let update = strategy?["rollingUpdate"]
    let field = "spec.strategy.rollingUpdate"
    switch strategy?["type"] {
    case "Recreate":
      if update != nil {
        add(
          .forbidden(
            field, "may not be specified when strategy `type` is 'Recreate'"))
      }
    case "RollingUpdate":
      countOrPercent(update?["maxUnavailable"], "\(field).maxUnavailable", atMost100: true)
      countOrPercent(update?["maxSurge"], "\(field).maxSurge")
      if isZero(update?["maxUnavailable"]), isZero(update?["maxSurge"]) {
        add(
          .invalid(
            "\(field).maxUnavailable", update?["maxUnavailable"],
            "may not be 0 when `maxSurge` is 0"))
      }
    case nil: break
    default:
      let shown = HeldForm.of(strategy, "apps.v1.DeploymentStrategy")
      add(.notSupported("spec.strategy", shown, ["Recreate", "RollingUpdate"]))
    }
    notNegative(value("spec.minReadySeconds"), "spec.minReadySeconds")
    notNegative(value("spec.revisionHistoryLimit"), "spec.revisionHistoryLimit")
    if let deadline = value("spec.progressDeadlineSeconds")?.intValue {
      notNegative(.int(deadline), "spec.progressDeadlineSeconds")
      if deadline <= value("spec.minReadySeconds")?.intValue ?? 0 {
        add(
          .invalid(
            "spec.progressDeadlineSeconds", .int(deadline),
            "must be greater than minReadySeconds"))
      }
    }
  }

  mutating func replicaSet() {
    notNegative(value("spec.replicas"), "spec.replicas")
    notNegative(value("spec.minReadySeconds"), "spec.minReadySeconds")
    if selectorOfTemplate(
      empty: "empty selector is invalid for deployment", invalid: "invalid label selector")
    {
      lastingTemplate(value("spec.template"), owner: "ReplicaSet")
    }
  }

  mutating func replicationController() {
    notNegative(value("spec.minReadySeconds"), "spec.minReadySeconds")
    let selector = value("spec.selector")?.objectValue ?? [:]
    if selector.isEmpty { add(.required("spec.selector")) }
    notNegative(value("spec.replicas"), "spec.replicas")
    guard let template = value("spec.template") else { return add(.required("spec.template")) }
    let labels = template.at("metadata", "labels")
    if !LabelSelector(object: ["matchLabels": .object(selector)]).matches(labels?.objectValue) {
      add(.invalid("spec.template.metadata.labels", labels, Self.mismatch))
    }
    lastingTemplate(template, owner: "ReplicationController")
  }

  mutating func daemonSet() {
    selectorOfTemplate(empty: "empty selector is invalid for daemonset", invalid: nil)
    lastingTemplate(value("spec.template"), owner: "DaemonSet")
    notNegative(value("spec.minReadySeconds"), "spec.minReadySeconds")
    updateOfDaemonSet()
    notNegative(value("spec.revisionHistoryLimit"), "spec.revisionHistoryLimit")
  }

  private mutating func updateOfDaemonSet() {
    let strategy = value("spec.updateStrategy")
    let update = strategy?["rollingUpdate"]
    let field = "spec.updateStrategy.rollingUpdate"
    switch strategy?["type"] {
    case "OnDelete": break
    case "RollingUpdate":
      guard let update else { return add(.required(field)) }
      countOrPercent(update["maxUnavailable"], "\(field).maxUnavailable", atMost100: true)
      countOrPercent(update["maxSurge"], "\(field).maxSurge", atMost100: true)
      switch (isZero(update["maxUnavailable"]), isZero(update["maxSurge"])) {
      case (false, false):
        add(
          .invalid(
            "\(field).maxSurge", update["maxSurge"],
            "may not be set when maxUnavailable is non-zero"))
      case (true, true):
        add(.required("\(field).maxUnavailable", "cannot be 0 when maxSurge is 0"))
      default: break
      }
    default:
      add(
        .notSupported(
          "spec.updateStrategy", HeldForm.of(strategy, "apps.v1.DaemonSetUpdateStrategy"),
          inOrder: ["RollingUpdate", "OnDelete"]))
    }
  }

  mutating func statefulSet() {
    let policy = value("spec.podManagementPolicy")
    if policy != "OrderedReady", policy != "Parallel" {
      add(.invalid("spec.podManagementPolicy", policy, "must be 'OrderedReady' or 'Parallel'"))
    }
    let strategy = value("spec.updateStrategy")
    let update = strategy?["rollingUpdate"]
    let field = "spec.updateStrategy.rollingUpdate"
    switch strategy?["type"] {
    case "OnDelete":
      if let update {
        let shown = HeldForm.of(update, "apps.v1.RollingUpdateStatefulSetStrategy")
        add(.invalid(field, shown, "only allowed for updateStrategy 'RollingUpdate'"))
      }
    case "RollingUpdate":
      notNegative(update?["partition"], "\(field).partition")
      let unavailable = update?["maxUnavailable"]
      countOrPercent(unavailable, "\(field).maxUnavailable", atMost100: true)
      if unavailable != nil, isZero(unavailable) {
        add(.invalid("\(field).maxUnavailable", unavailable, "cannot be 0"))
      }
    default:
      add(
        .invalid(
          "spec.updateStrategy", HeldForm.of(strategy, "apps.v1.StatefulSetUpdateStrategy"),
          "must be 'RollingUpdate' or 'OnDelete'"))
    }
    for key in ["whenDeleted", "whenScaled"] {
      oneOf(
        value("spec.persistentVolumeClaimRetentionPolicy")?[key],
        "spec.persistentVolumeClaimRetentionPolicy.\(key)", inOrder: ["Retain", "Delete"])
    }
    for key in ["replicas", "minReadySeconds", "ordinals.start"] {
      notNegative(value("spec.\(key)"), "spec.\(key)")
    }
    let claims = value("spec.volumeClaimTemplates")?.arrayValue ?? []
    if isCreate {
      for (index, claim) in claims.enumerated() {
        claimSpec(claim["spec"], "spec.volumeClaimTemplates[\(index)].spec")
      }
      let service = value("spec.serviceName")?.stringValue ?? ""
      if !service.isEmpty {
        add(NameRules.dns1123Label(service), "spec.serviceName", .string(service))
      }
    }
    guard selectorOfTemplate(empty: "empty selector is invalid for statefulset", invalid: "")
    else { return }
    lastingTemplate(
      Self.podOfSet(value("spec.template"), claims: claims), owner: "StatefulSet")
  }

  /// A template with what its pods are given: names of hosts by their order, and the volumes that are
  /// claimed for each, which come first and take the place of others of their names.
  private static func podOfSet(_ template: JSONValue?, claims: [JSONValue]) -> JSONValue? {
    guard var template, template["spec"] != nil else { return template }
    for key in ["hostname", "subdomain"] { template.set(nil, at: "spec", key) }
    guard !claims.isEmpty else { return template }
    var names: Set<String> = []
    var volumes: [JSONValue] = []
    for claim in claims {
      let name = claim.at("metadata", "name")?.stringValue ?? ""
      guard names.insert(name).inserted else { continue }
      volumes.append([
        "name": .string(name), "persistentVolumeClaim": ["claimName": .string(name)],
      ])
    }
    volumes += (template.at("spec", "volumes")?.arrayValue ?? []).filter {
      !names.contains($0["name"]?.stringValue ?? "")
    }
    template.set(.array(volumes), at: "spec", "volumes")
    return template
  }

  mutating func statefulSetUpdate(_ old: JSONValue) {
    let mayChange = [
      "replicas", "ordinals", "template", "updateStrategy", "revisionHistoryLimit",
      "persistentVolumeClaimRetentionPolicy", "minReadySeconds",
    ]
    var now = object["spec"] ?? .null
    var before = old["spec"] ?? .null
    for key in mayChange {
      now[key] = nil
      before[key] = nil
    }
    guard now != before else { return }
    add(
      .forbidden(
        "spec",
        "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', "
          + "'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and "
          + "'minReadySeconds' are forbidden"))
  }
}
