import JSONDocument
import KubernetesCore

extension TablePrinter {
  static let networkPrinters: [String: Printer] = [
    "discovery.k8s.io/EndpointSlice": { row in
      let ports = row.list("ports").map {
        $0["port"]?.intValue.map(String.init) ?? $0["name"]?.stringValue ?? "*"
      }
      let addresses = row.list("endpoints").flatMap {
        ($0["addresses"]?.arrayValue ?? []).compactMap(\.stringValue)
      }
      return [
        .string(row.name), .string(row.string("addressType")), few(ports, empty: "<unset>"),
        few(addresses, empty: "<unset>"), .string(row.age),
      ]
    },
    "networking.k8s.io/Ingress": { row in
      [
        .string(row.name), orNone(row.string("spec", "ingressClassName")),
        .string(hosts(row.list("spec", "rules"))),
        .string(row.balancers.joined(separator: ",")),
        row.list("spec", "tls").isEmpty ? "80" : "80, 443", .string(row.age),
      ]
    },
    "networking.k8s.io/IngressClass": { row in
      var parameters = "<none>"
      if let reference = row.object.at("spec", "parameters") {
        let kind = reference["kind"]?.stringValue ?? ""
        let group = reference["apiGroup"]?.stringValue.map { ".\($0)" } ?? ""
        parameters = "\(kind)\(group)/\(reference["name"]?.stringValue ?? "")"
      }
      return [
        row.name(defaultBy: "ingressclass.kubernetes.io/is-default-class"),
        .string(row.string("spec", "controller")), .string(parameters), .string(row.age),
      ]
    },
    "networking.k8s.io/NetworkPolicy": { row in
      [.string(row.name), row.selector("spec", "podSelector"), .string(row.age)]
    },
    "networking.k8s.io/ServiceCIDR": { row in
      [
        .string(row.name),
        .string(row.list("spec", "cidrs").compactMap(\.stringValue).joined(separator: ",")),
        .string(row.age),
      ]
    },
    "networking.k8s.io/IPAddress": { row in
      let parent = row.object.at("spec", "parentRef")
      let resource = [parent?["resource"]?.stringValue, parent?["group"]?.stringValue]
        .compactMap { $0 }.filter { !$0.isEmpty }.joined(separator: ".")
      let parts: [String?] = [
        resource, parent?["namespace"]?.stringValue, parent?["name"]?.stringValue,
      ]
      return [
        .string(row.name),
        .string(parts.compactMap { $0 }.filter { !$0.isEmpty }.joined(separator: "/")),
        .string(row.age),
      ]
    },
    "admissionregistration.k8s.io/ValidatingAdmissionPolicy": { policy($0, "validations") },
    "admissionregistration.k8s.io/MutatingAdmissionPolicy": { policy($0, "mutations") },
    "admissionregistration.k8s.io/ValidatingAdmissionPolicyBinding": policyBinding,
    "admissionregistration.k8s.io/MutatingAdmissionPolicyBinding": policyBinding,
    "policy/PodDisruptionBudget": { row in
      func amount(_ key: String) -> JSONValue {
        .string(IntOrString(row.object.at("spec", key))?.description ?? "N/A")
      }
      return [
        .string(row.name), amount("minAvailable"), amount("maxUnavailable"),
        .int(row.int("status", "disruptionsAllowed")), .string(row.age),
      ]
    },
  ]

  /// The hosts of an Ingress; what is left out is counted in rules, with a host or without.
  private static func hosts(_ rules: [JSONValue]) -> String {
    var shown: [String] = []
    for rule in rules {
      if shown.count == 3 { return "\(shown.joined(separator: ",")) + \(rules.count - 3) more..." }
      if let host = rule["host"]?.stringValue, !host.isEmpty { shown.append(host) }
    }
    return shown.isEmpty ? "*" : shown.joined(separator: ",")
  }

  private static let bindingCells: Printer = { row in
    func subjects(_ kind: String) -> JSONValue {
      let names = row.list("subjects").filter { $0["kind"]?.stringValue == kind }.map { subject in
        let name = subject["name"]?.stringValue ?? ""
        guard kind == "ServiceAccount" else { return name }
        return "\(subject["namespace"]?.stringValue ?? "")/\(name)"
      }
      return .string(names.joined(separator: ", "))
    }
    return [
      .string(row.name),
      .string("\(row.string("roleRef", "kind"))/\(row.string("roleRef", "name"))"),
      .string(row.age), subjects("User"), subjects("Group"), subjects("ServiceAccount"),
    ]
  }

  static let otherPrinters: [String: Printer] = [
    "rbac.authorization.k8s.io/RoleBinding": bindingCells,
    "rbac.authorization.k8s.io/ClusterRoleBinding": bindingCells,
    "coordination.k8s.io/Lease": { row in
      [.string(row.name), .string(row.string("spec", "holderIdentity")), .string(row.age)]
    },
    "scheduling.k8s.io/PriorityClass": { row in
      [
        .string(row.name), .int(row.int("value")), .bool(row.object["globalDefault"] == true),
        .string(row.age), .string(row.string("preemptionPolicy")),
      ]
    },
    "scheduling.k8s.io/Workload": { row in [.string(row.name), .string(row.age)] },
    "scheduling.k8s.io/PodGroup": { row in
      let scheduled = row.condition(SchedulingV1alpha2.PodGroup.scheduledCondition)
      let status: JSONValue =
        row.isBeingDeleted
        ? "Terminating"
        : scheduled?["status"] == "True" ? "Scheduled" : scheduled?["reason"] ?? "Pending"
      return [
        .string(row.name),
        row.object.at("spec", "schedulingPolicy", "gang") == nil ? "Basic" : "Gang",
        orNone(row.string("spec", "podGroupTemplateRef", "workload", "workloadName")), status,
        .string(row.age),
      ]
    },
    "certificates.k8s.io/CertificateSigningRequest": { row in
      let types = Set(row.list("status", "conditions").compactMap { $0["type"]?.stringValue })
      var state =
        types.contains("Denied") ? "Denied" : types.contains("Approved") ? "Approved" : "Pending"
      if types.contains("Failed") { state += ",Failed" }
      if !row.string("status", "certificate").isEmpty { state += ",Issued" }
      let seconds = row.object.at("spec", "expirationSeconds")?.intValue
      return [
        .string(row.name), .string(row.age), .string(row.string("spec", "signerName")),
        .string(row.string("spec", "username")),
        .string(seconds.map { HumanDuration.text(milliseconds: $0 * 1000) } ?? "<none>"),
        .string(state),
      ]
    },
    "resource.k8s.io/ResourceClaim": { row in
      var states = row.isBeingDeleted ? ["deleted"] : []
      if row.object.at("status", "allocation") == nil {
        if !row.isBeingDeleted { states.append("pending") }
      } else {
        states.append("allocated")
        if row.count("status", "reservedFor") > 0 { states.append("reserved") }
      }
      return [.string(row.name), .string(states.joined(separator: ",")), .string(row.age)]
    },
    "flowcontrol.apiserver.k8s.io/FlowSchema": { row in
      [
        .string(row.name), .string(row.string("spec", "priorityLevelConfiguration", "name")),
        .int(row.int("spec", "matchingPrecedence")),
        orNone(row.string("spec", "distinguisherMethod", "type")), .string(row.age),
        .string(row.condition("Dangling")?["status"]?.stringValue ?? "?"),
      ]
    },
    "flowcontrol.apiserver.k8s.io/PriorityLevelConfiguration": { row in
      func number(_ path: String...) -> JSONValue { row.object.at(path: path) ?? "<none>" }
      return [
        .string(row.name), .string(row.string("spec", "type")),
        number("spec", "limited", "nominalConcurrencyShares"),
        number("spec", "limited", "limitResponse", "queuing", "queues"),
        number("spec", "limited", "limitResponse", "queuing", "handSize"),
        number("spec", "limited", "limitResponse", "queuing", "queueLengthLimit"),
        .string(row.age),
      ]
    },
    "node.k8s.io/RuntimeClass": { row in
      [.string(row.name), .string(row.string("handler")), .string(row.age)]
    },
    "storage.k8s.io/StorageClass": { row in
      [
        row.name(
          defaultBy: "storageclass.kubernetes.io/is-default-class",
          "storageclass.beta.kubernetes.io/is-default-class"),
        .string(row.string("provisioner")), .string(row.string("reclaimPolicy")),
        .string(row.string("volumeBindingMode")),
        .bool(row.object["allowVolumeExpansion"] == true), .string(row.age),
      ]
    },
    "storage.k8s.io/CSIDriver": { row in
      func flag(_ key: String) -> JSONValue { row.object.at("spec", key) ?? false }
      let requests = row.list("spec", "tokenRequests").compactMap { $0["audience"]?.stringValue }
      let modes = row.list("spec", "volumeLifecycleModes").compactMap(\.stringValue)
      return [
        .string(row.name), flag("attachRequired"), flag("podInfoOnMount"),
        flag("storageCapacity"),
        .string(requests.isEmpty ? "<unset>" : requests.joined(separator: ",")),
        flag("requiresRepublish"), orNone(modes.joined(separator: ",")), .string(row.age),
      ]
    },
    "traffic.taffrail.dev/TrafficReport": { row in
      let spec = TrafficV1.TrafficReport(row.object).spec
      let edges = spec.edges.filter { $0.protocol != "DNS" || $0.phase.isFailure }
        .sorted { $0.phase.isFailure && !$1.phase.isFailure }
      let shown = edges.prefix(4).map {
        $0.target.text(from: row.object.meta.namespace) + ($0.phase == .working ? "" : " (\($0.state))")
      }
      return [
        .string(row.name), .string("\(spec.workloadKind)/\(spec.workloadName)"),
        .string(spec.nodeName),
        orNone(shown.joined(separator: ",") + (edges.count > 4 ? " + \(edges.count - 4) more..." : "")),
        .string(row.age),
      ]
    },
    "storage.k8s.io/CSINode": { row in
      [.string(row.name), .int(row.count("spec", "drivers")), .string(row.age)]
    },
    "storage.k8s.io/VolumeAttachment": { row in
      [
        .string(row.name), .string(row.string("spec", "attacher")),
        .string(row.string("spec", "source", "persistentVolumeName")),
        .string(row.string("spec", "nodeName")),
        .bool(row.object.at("status", "attached") == true), .string(row.age),
      ]
    },
    "storage.k8s.io/VolumeAttributesClass": { row in
      [.string(row.name), .string(row.string("driverName")), .string(row.age)]
    },
    "autoscaling/Scale": { row in
      [
        .string(row.name), .int(row.int("spec", "replicas")), .int(row.int("status", "replicas")),
        .string(row.age),
      ]
    },
    "admissionregistration.k8s.io/ValidatingWebhookConfiguration": webhookCells,
    "admissionregistration.k8s.io/MutatingWebhookConfiguration": webhookCells,
    "apiregistration.k8s.io/APIService": { row in
      var service = "Local"
      if let reference = row.object.at("spec", "service") {
        service =
          "\(reference["namespace"]?.stringValue ?? "")/\(reference["name"]?.stringValue ?? "")"
      }
      let available = row.condition("Available")
      var status = available?["status"]?.stringValue ?? "Unknown"
      if status != "True", let reason = available?["reason"]?.stringValue, !reason.isEmpty {
        status += " (\(reason))"
      }
      return [.string(row.name), .string(service), .string(status), .string(row.age)]
    },
    "resource.k8s.io/ResourceSlice": { row in
      [
        .string(row.name), .string(row.string("spec", "nodeName")),
        .string(row.string("spec", "driver")), .string(row.string("spec", "pool", "name")),
        .string(row.age),
      ]
    },
  ]

  private static let webhookCells: Printer = { row in
    [.string(row.name), .int(row.count("webhooks")), .string(row.age)]
  }
}
