import JSONDocument
import KubernetesAPI

/// What single kinds are given when they are written, as upstream's strategies do.
enum Preparation {
  /// How many templates a DaemonSet has had: to upstream a number, which is zero where it is missing.
  private static let templateGenerationPath = [
    "metadata", "annotations", "deprecated.daemonset.template.generation",
  ]
  private static let autoscalers = "horizontalpodautoscalers.autoscaling"

  /// Before defaults are filled in.
  static func beforeCreate(_ object: inout JSONValue, _ info: ResourceInfo) {
    switch info.groupResource {
    case "persistentvolumeclaims": agreeOnSources(&object)
    case "serviceaccounts": keepNamesOfSecrets(&object)
    case "nodes": agreeOnRanges(&object)
    case autoscalers: AutoscalerConversion.keep(.status, of: nil, in: &object)
    default: break
    }
    DisabledFields.drop(from: &object, old: nil, info)
    guard info.isPods else { return }
    mergeLabelKeys(&object)
    if let seconds = object.at("spec", "terminationGracePeriodSeconds")?.intValue, seconds < 0 {
      object.set(1, at: "spec", "terminationGracePeriodSeconds")
    }
  }

  private static func templateGeneration(of daemonSet: JSONValue) -> Int64? {
    daemonSet.at(path: templateGenerationPath)?.stringValue.flatMap { Int64($0) }
  }

  private static func setTemplateGeneration(_ number: Int64, of daemonSet: inout JSONValue) {
    daemonSet.set(.string(String(number)), path: templateGenerationPath[...])
  }

  static func noteTemplateGeneration(of daemonSet: inout JSONValue) {
    setTemplateGeneration(max(templateGeneration(of: daemonSet) ?? 1, 1), of: &daemonSet)
  }

  /// Makes a prepared object again what was sent where the server has its own word: whoever leaves such a
  /// field out, or says something else, has changed it all the same, as far as managers are concerned.
  static func restoreSent(
    in object: inout JSONValue, from sent: JSONValue, _ info: ResourceInfo, subresource: String
  ) {
    switch (info.groupResource, subresource) {
    case (_, "status") where info.custom != nil:
      for name in ["labels", "annotations", "finalizers", "ownerReferences"] {
        let value = sent.at("metadata", name)
        // Mostly it is as it was: to set it would copy the object.
        if value != object.at("metadata", name) { object.set(value, at: "metadata", name) }
      }
    case ("daemonsets.apps", _):
      setTemplateGeneration(templateGeneration(of: sent) ?? 0, of: &object)
    case ("serviceaccounts", ""): object["secrets"] = sent["secrets"]
    case ("namespaces", ""):
      object.set(sent.at("spec", "finalizers"), at: "spec", "finalizers")
    case ("persistentvolumes", "status"):
      let time = "lastPhaseTransitionTime"
      object.set(sent.at("status", time), at: "status", time)
    case ("pods", "ephemeralcontainers"), ("pods", "resize"):
      // These keep little of what they are sent, but all of it counts.
      let old = object
      object = sent
      Defaulting.apply(to: &object, resource: info, stored: old)
    default: break
    }
  }

  /// After defaults are filled in.
  static func afterCreate(_ object: inout JSONValue, _ info: ResourceInfo) {
    switch info.groupResource {
    case "daemonsets.apps": noteTemplateGeneration(of: &object)
    case "apiservices.apiregistration.k8s.io":
      object["status"] = [:]
      guard object.at("spec", "service") == nil else { return }
      object["status"] = [
        "conditions": [
          [
            "type": "Available", "status": "True",
            "lastTransitionTime": .string(WallClock.now()), "reason": "Local",
            "message": "Local APIServices are always available",
          ]
        ]
      ]
    case "persistentvolumes":
      object.set(.string(WallClock.now()), at: "status", "lastPhaseTransitionTime")
    case "resourceslices.resource.k8s.io": stampTaints(&object)
    case "pods":
      guard object.at("spec", "schedulingGates")?.arrayValue?.isEmpty == false else { return }
      object.set(
        [
          [
            "type": "PodScheduled", "status": "False", "lastProbeTime": .null,
            "lastTransitionTime": .string(WallClock.now()), "reason": "SchedulingGated",
            "message": "Scheduling is blocked due to non-empty scheduling gates",
          ]
        ], at: "status", "conditions")
    default: break
    }
  }

  /// The generated labels of a Job's template are among those that it is given once it is stored.
  static func afterAdmission(_ object: inout JSONValue, _ info: ResourceInfo) {
    if info.gvr == .jobs { giveLabels(to: &object) }
  }

  /// An empty list that is always written is null once stored, though whoever sent it owns it: until then
  /// `Emission` keeps these.
  static func forgetEmptyLists(of object: inout JSONValue, _ info: ResourceInfo) {
    guard let paths = emptyLists[info.groupResource] else { return }
    for path in paths where object.at(path: path) == [] { object.set(.null, path: path[...]) }
  }

  private static let emptyLists: [String: [[String]]] = [
    "roles.rbac.authorization.k8s.io": [["rules"]],
    "clusterroles.rbac.authorization.k8s.io": [["rules"]],
    "endpointslices.discovery.k8s.io": [["endpoints"], ["ports"]],
    "csinodes.storage.k8s.io": [["spec", "drivers"]],
    "limitranges": [["spec", "limits"]],
    "resourceclaims.resource.k8s.io": [["spec", "devices", "requests"]],
    "resourceclaimtemplates.resource.k8s.io": [["spec", "spec", "devices", "requests"]],
  ]

  /// A Job without labels has those of its template.
  private static func giveLabels(to job: inout JSONValue) {
    guard job.at("metadata", "labels")?.objectValue?.isEmpty ?? true,
      let labels = job.at("spec", "template", "metadata", "labels")
    else { return }
    job.set(labels, at: "metadata", "labels")
  }

  static func update(
    _ new: inout JSONValue, old: JSONValue, _ info: ResourceInfo, subresource: String
  ) {
    DisabledFields.drop(from: &new, old: old, info)
    switch (info.groupResource, subresource) {
    case ("nodes", ""): agreeOnRanges(&new)
    case ("serviceaccounts", ""): keepNamesOfSecrets(&new)
    case ("resourceslices.resource.k8s.io", ""): stampTaints(&new)
    case ("persistentvolumeclaims", ""): agreeOnSources(&new, old: old)
    case ("daemonsets.apps", ""):
      // Only what is complete can be compared.
      Defaulting.apply(to: &new, resource: info, stored: old)
      let before = templateGeneration(of: old) ?? 1
      let known = EqualAmounts.restate(old, as: new, resource: info)
      let isChanged = new.at("spec", "template") != known.at("spec", "template")
      setTemplateGeneration(isChanged ? before &+ 1 : before, of: &new)
    case ("daemonsets.apps", "status"):
      new.set(old.at(path: templateGenerationPath), path: templateGenerationPath[...])
    case ("resourceclaims.resource.k8s.io", "status"):
      ClaimStatusChange.dropDeallocatedDevices(from: &new, old: old)
    case ("jobs.batch", _): giveLabels(to: &new)
    case (autoscalers, ""): AutoscalerConversion.keep(.status, of: old, in: &new)
    case (autoscalers, "status"): AutoscalerConversion.keep(.spec, of: old, in: &new)
    case ("persistentvolumes", "status"):
      let before = old.at("status", "lastPhaseTransitionTime")
      let time = new.at("status", "lastPhaseTransitionTime") ?? before
      // What says nothing of its phase is pending, which is filled in only later.
      let phases = [new, old].map { $0.at("status", "phase")?.stringValue ?? "" }
        .map { $0.isEmpty ? "Pending" : $0 }
      let isSame = phases[0] == phases[1]
      new.set(
        isSame || time != before ? time : .string(WallClock.now()), at: "status",
        "lastPhaseTransitionTime")
    case ("pods", "status"):
      let address = new.at("status", "podIP")?.stringValue ?? ""
      let first = new.at("status", "podIPs")?[0]?["ip"]
      if address.isEmpty {
        if let first { new.set(first, at: "status", "podIP") }
      } else if first?.stringValue != address {
        // The older, single address decides.
        new.set([["ip": .string(address)]], at: "status", "podIPs")
      }
    default: break
    }
  }
}

extension Preparation {
  /// A taint of a device that does not say since when there is one begins now.
  private static func stampTaints(_ slice: inout JSONValue) {
    let isUnstamped: (JSONValue) -> Bool = { $0["timeAdded"] == nil }
    var devices = slice.at("spec", "devices")?.arrayValue ?? []
    guard
      devices.contains(where: { $0["taints"]?.arrayValue?.contains(where: isUnstamped) ?? false })
    else { return }
    let now = JSONValue.string(WallClock.now())
    for index in devices.indices {
      guard var taints = devices[index]["taints"]?.arrayValue else { continue }
      for position in taints.indices where isUnstamped(taints[position]) {
        taints[position]["timeAdded"] = now
      }
      devices[index]["taints"] = .array(taints)
    }
    slice.set(.array(devices), at: "spec", "devices")
  }
}

extension ResourceInfo {
  /// Kinds that are never replaced without a resource version.
  var needsResourceVersionOnUpdate: Bool {
    custom != nil || group == "admissionregistration.k8s.io"
      || Self.conditional.contains(groupResource)
  }

  private static let conditional: Set<String> = [
    "runtimeclasses.node.k8s.io", "csidrivers.storage.k8s.io", "csinodes.storage.k8s.io",
    "volumeattachments.storage.k8s.io", "apiservices.apiregistration.k8s.io",
    "customresourcedefinitions.apiextensions.k8s.io", "poddisruptionbudgets.policy",
    "leases.coordination.k8s.io", "csistoragecapacities.storage.k8s.io",
  ]

  /// Kinds that a replacement creates where there is none.
  var isCreatedByUpdate: Bool { Self.createdByUpdate.contains(groupResource) }

  private static let createdByUpdate: Set<String> = [
    "runtimeclasses.node.k8s.io", "roles.rbac.authorization.k8s.io",
    "rolebindings.rbac.authorization.k8s.io", "clusterroles.rbac.authorization.k8s.io",
    "clusterrolebindings.rbac.authorization.k8s.io", "leases.coordination.k8s.io",
    "limitranges", "events", "events.events.k8s.io", "endpoints", "services",
  ]
}
