import JSONDocument
import KubernetesCore

/// The variables of a container, and the fields of its pod that it is told in them or in files.
extension Validation.Checker {
  private static func environmentNameProblems(_ name: String) -> [String] {
    let printable = name.utf8.allSatisfy { (0x20...0x7E).contains($0) && $0 != UInt8(ascii: "=") }
    return printable
      ? []
      : [
        "a valid environment variable name must consist only of printable ASCII characters other "
          + "than '='"
      ]
  }

  mutating func environment(_ container: JSONValue, _ field: String, _ pod: PodScope) {
    for (index, variable) in (container["env"]?.arrayValue ?? []).enumerated() {
      let name = variable["name"]?.stringValue ?? ""
      if required(.string(name), "\(field).env[\(index)].name") {
        add(
          Self.environmentNameProblems(name), "\(field).env[\(index)].name", .string(name))
      }
      if variable["valueFrom"] != nil {
        source(of: variable, "\(field).env[\(index)].valueFrom", pod)
      }
    }
    for (index, source) in (container["envFrom"]?.arrayValue ?? []).enumerated() {
      let place = "\(field).envFrom[\(index)]"
      if let prefix = source["prefix"]?.stringValue, !prefix.isEmpty {
        add(Self.environmentNameProblems(prefix), "\(place).prefix", .string(prefix))
      }
      let members = ["configMapRef", "secretRef"].filter { source[$0] != nil }
      for kind in members {
        requiredName(source.at(kind, "name"), "\(place).\(kind).name", NameRules.dns1123Subdomain)
      }
      if members.isEmpty {
        add(
          .invalid(
            "\(field).envFrom", "", "must specify one of: `configMapRef` or `secretRef`"))
      } else if members.count > 1 {
        add(
          .invalid(
            "\(field).envFrom", "", "may not have more than one field specified at a time"))
      }
    }
  }

  private static let sources = [
    "fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef",
  ]

  private mutating func source(of variable: JSONValue, _ field: String, _ pod: PodScope) {
    guard let source = variable["valueFrom"] else { return }
    let members = Self.sources.filter { source[$0] != nil }
    for kind in members {
      let reference = source[kind] ?? [:]
      let place = "\(field).\(kind)"
      switch kind {
      case "fieldRef": fieldReference(reference, place, Self.environmentFields)
      case "resourceFieldRef": resourceReference(reference, place, needsContainer: false)
      case "fileKeyRef": fileReference(reference, place, pod)
      default:
        let object = reference["name"]?.stringValue ?? ""
        add(NameRules.dns1123Subdomain(object), "\(place).name", .string(object))
        if required(reference["key"], "\(place).key") {
          dataKey(reference["key"]?.stringValue ?? "", "\(place).key")
        }
      }
    }
    if members.isEmpty {
      add(
        .invalid(
          field, "",
          "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` "
            + "or `fileKeyRef`"))
    } else if !(variable["value"]?.stringValue ?? "").isEmpty {
      add(.invalid(field, "", "may not be specified when `value` is not empty"))
    } else if members.count > 1 {
      add(.invalid(field, "", "may not have more than one field specified at a time"))
    }
  }

  /// A variable in a file that an earlier container left in an `emptyDir` (KEP-3721).
  private mutating func fileReference(_ reference: JSONValue, _ field: String, _ pod: PodScope) {
    let key = reference["key"]?.stringValue ?? ""
    if required(.string(key), "\(field).key") {
      add(Self.environmentNameProblems(key), "\(field).key", .string(key))
    }
    let name = reference["volumeName"]?.stringValue ?? ""
    let place = "\(field).volumeName"
    if required(.string(name), place) { add(NameRules.dns1123Label(name), place, .string(name)) }
    let path = reference["path"]?.stringValue ?? ""
    if required(.string(path), "\(field).path") { noBacksteps(path, "\(field).path") }
    if let volume = pod.volumes[name] ?? pod.listedVolumes[name] {
      if volume["emptyDir"] == nil {
        add(.invalid(place, .string(name), "referenced volume must be of type emptyDir"))
      }
    } else {
      add(.notFound(place, .string(name)))
    }
  }

  static let environmentFields = [
    "metadata.name", "metadata.namespace", "metadata.uid", "spec.nodeName",
    "spec.serviceAccountName", "status.hostIP", "status.hostIPs", "status.podIP", "status.podIPs",
  ]
  static let fileFields = [
    "metadata.annotations", "metadata.labels", "metadata.name", "metadata.namespace",
    "metadata.uid",
  ]
  /// Fields that are known but told nobody.
  private static let untoldFields = [
    "spec.schedulerName", "spec.restartPolicy", "status.phase",
  ]

  /// A field of the pod that its containers are told.
  mutating func fieldReference(_ reference: JSONValue, _ field: String, _ allowed: [String]) {
    let path = reference["fieldPath"]?.stringValue ?? ""
    let version = reference["apiVersion"]?.stringValue ?? "v1"
    guard required(.string(path), "\(field).fieldPath") else { return }
    let problem: String
    if version != "v1" {
      problem = "unsupported pod version: \(version)"
    } else if path.hasSuffix("']"), let start = path.firstIndex(of: "["),
      path[start...].hasPrefix("['")
    {
      let key = String(path[start...].dropFirst(2).dropLast(2))
      switch path[..<start] {
      case "metadata.labels": return add(NameRules.qualifiedName(key), field, .string(key))
      case "metadata.annotations":
        return add(NameRules.qualifiedName(key.lowercased()), field, .string(key))
      default: problem = "field label does not support subscript: \(path)"
      }
    } else {
      // The older name of the same field.
      let name = path == "spec.host" ? "spec.nodeName" : path
      guard !allowed.contains(name) else { return }
      if (Self.environmentFields + Self.fileFields + Self.untoldFields).contains(name) {
        return add(.notSupported("\(field).fieldPath", .string(name), allowed))
      }
      problem = "field label not supported: \(path)"
    }
    add(
      .invalid(
        "\(field).fieldPath", .string(path), "error converting fieldPath: \(problem)"))
  }

  private static let resourceFields = ["cpu", "ephemeral-storage", "memory"].flatMap {
    ["limits.\($0)", "requests.\($0)"]
  }
  /// By what is measured: its name in messages, and the units in which it can be told.
  private static let divisors: [(suffix: String, name: String, units: [String])] = {
    let bytes =
      ["1"]
      + ["k", "M", "G", "T", "P", "E", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"].map {
        "1\($0)"
      }
    return [
      ("cpu", "cpu", ["1m", "1"]), ("memory", "memory", bytes),
      ("ephemeral-storage", "local ephemeral storage", bytes), ("hugepages-", "hugepages", bytes),
    ]
  }()

  /// An amount of a container that its variables or files are told.
  mutating func resourceReference(_ reference: JSONValue, _ field: String, needsContainer: Bool) {
    let name = reference["resource"]?.stringValue ?? ""
    let measure = ["limits.", "requests."].first(where: name.hasPrefix).map {
      name.dropFirst($0.count)
    }
    if needsContainer, (reference["containerName"]?.stringValue ?? "").isEmpty {
      add(.required("\(field).containerName"))
    } else if name.isEmpty {
      add(.required("\(field).resource"))
    } else if !Self.resourceFields.contains(name), measure?.hasPrefix("hugepages-") != true {
      add(.notSupported("\(field).resource", .string(name), Self.resourceFields))
    }
    guard let divisor = reference["divisor"]?.quantity, !divisor.isZero, let measure,
      let rule = Self.divisors.first(where: {
        $0.suffix == "hugepages-" ? measure.hasPrefix($0.suffix) : measure == $0.suffix
      }), !rule.units.contains(divisor.description)
    else { return }
    let units =
      rule.units.count == 2
      ? rule.units.joined(separator: " and ") : rule.units.joined(separator: ", ")
    add(
      .invalid(
        "\(field).divisor", .string(name),
        "only divisor's values \(units) are supported with the \(rule.name) resource"))
  }
}
