import JSONDocument
import KubernetesCore

/// Validation of Workloads, PodGroups and a pod's membership in a group.
extension Validation.Checker {
  private static let maximumPodGroupTemplates: Int = 8

  mutating func workload() {
    if let reference = value("spec.controllerRef") {
      if let group = reference["apiGroup"]?.stringValue, !group.isEmpty {
        add(NameRules.dns1123Subdomain(group), "spec.controllerRef.apiGroup", .string(group))
      }
      requiredName(reference["kind"], "spec.controllerRef.kind", NameRules.pathSegment)
      requiredName(reference["name"], "spec.controllerRef.name", NameRules.pathSegment)
    }
    let field = "spec.podGroupTemplates"
    guard required(value(field), field), let templates = value(field)?.arrayValue else { return }
    guard templates.count <= Self.maximumPodGroupTemplates else {
      return add(.tooMany(field, templates.count, maximum: Self.maximumPodGroupTemplates))
    }
    var names: Set<String> = []
    for (index, template) in templates.enumerated() {
      let path = "\(field)[\(index)]"
      requiredName(template["name"], "\(path).name", NameRules.dns1123Label)
      if let name = template["name"]?.stringValue, !names.insert(name).inserted {
        add(.duplicate(path, .string(name)))
      }
      schedulingPolicy(template["schedulingPolicy"], "\(path).schedulingPolicy")
    }
  }

  mutating func podGroup() {
    schedulingPolicy(value("spec.schedulingPolicy"), "spec.schedulingPolicy")
    let field = "spec.podGroupTemplateRef"
    guard let reference = value(field) else { return }
    guard let workload = reference["workload"] else {
      return add(.invalid(field, "", "must specify one of: `workload`"))
    }
    requiredName(
      workload["workloadName"], "\(field).workload.workloadName", NameRules.dns1123Subdomain)
    requiredName(
      workload["podGroupTemplateName"], "\(field).workload.podGroupTemplateName",
      NameRules.dns1123Label)
  }

  mutating func immutableSpecFields(_ names: [String], _ old: JSONValue) {
    for name in names { immutable("spec.\(name)", old.at("spec", name)) }
  }

  mutating func schedulingGroup(_ group: JSONValue, _ field: String) {
    guard let name = group["podGroupName"]?.stringValue else {
      return add(.invalid("\(field).podGroupName", .null, "must specify one of: `podGroupName`"))
    }
    add(NameRules.dns1123Subdomain(name), "\(field).podGroupName", .string(name))
  }

  private mutating func schedulingPolicy(_ policy: JSONValue?, _ field: String) {
    switch (policy?["basic"], policy?["gang"]) {
    case (nil, nil): add(.invalid(field, "", "must specify one of: `basic`, `gang`"))
    case (_?, _?):
      add(.invalid(field, "{basic, gang}", "must specify exactly one of: `basic`, `gang`"))
    case (_?, nil): break
    case (nil, let gang?):
      let count = gang["minCount"]?.intValue ?? 0
      if count == 0 { add(.required("\(field).gang.minCount")) }
      if count < 0 {
        add(.invalid("\(field).gang.minCount", .int(count), "must be greater than or equal to 1"))
      }
    }
  }
}
