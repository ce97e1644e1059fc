import JSONDocument
import KubernetesCore

/// The volumes of pods.
extension Validation.Checker {
  /// In the order in which upstream looks at them.
  private static let volumeSources = [
    "emptyDir", "hostPath", "gitRepo", "gcePersistentDisk", "awsElasticBlockStore", "secret",
    "nfs", "iscsi", "glusterfs", "flocker", "persistentVolumeClaim", "rbd", "cinder", "cephfs",
    "quobyte", "downwardAPI", "fc", "flexVolume", "configMap", "azureFile", "vsphereVolume",
    "photonPersistentDisk", "portworxVolume", "azureDisk", "storageos", "projected", "scaleIO",
    "csi", "ephemeral", "image",
  ]

  /// - Returns: the volumes that containers may mount, by name: those without faults.
  mutating func volumes(_ value: JSONValue?, _ field: String) -> [String: JSONValue] {
    var volumes: [String: JSONValue] = [:]
    for (index, volume) in (value?.arrayValue ?? []).enumerated() {
      let place = "\(field)[\(index)]"
      let before = errors.count
      source(of: volume, place)
      let name = volume["name"]?.stringValue ?? ""
      if required(.string(name), "\(place).name") {
        add(NameRules.dns1123Label(name), "\(place).name", .string(name))
      }
      if volumes[name] != nil { add(.duplicate("\(place).name", .string(name))) }
      if errors.count == before { volumes[name] = volume }
    }
    return volumes
  }

  private mutating func source(of volume: JSONValue, _ field: String) {
    guard let members = volume.objectValue else {
      return add(.required(field, "must specify a volume type"))
    }
    if members.count == 2, members.contains("name"), TokenProjection.isSource(of: volume) { return }
    let sources = Self.volumeSources.filter { members.contains($0) }
    guard let kind = sources.first, let source = volume[kind] else {
      return add(.required(field, "must specify a volume type"))
    }
    // Upstream has another name for this one in its paths.
    let place = "\(field).\(kind == "gcePersistentDisk" ? "persistentDisk" : kind)"
    switch kind {
    case "emptyDir":
      if source["sizeLimit"]?.quantity?.isNegative == true {
        add(
          .forbidden(
            "\(place).sizeLimit", "SizeLimit field must be a valid resource quantity"))
      }
    case "hostPath": hostPath(source, place)
    case "secret":
      required(source["secretName"], "\(place).secretName")
      mode(source["defaultMode"], "\(place).defaultMode")
      files(source, place)
    case "configMap":
      required(source["name"], "\(place).name")
      mode(source["defaultMode"], "\(place).defaultMode")
      files(source, place)
    case "nfs": networkShare(source, place)
    case "persistentVolumeClaim": required(source["claimName"], "\(place).claimName")
    case "csi": driver(source, place)
    case "image":
      // Templates may leave it to what is filled in later.
      if resource.kind == "Pod" { required(source["reference"], "\(place).reference") }
      oneOf(source["pullPolicy"], "\(place).pullPolicy", ["Always", "IfNotPresent", "Never"])
    case "ephemeral": ephemeral(source, name: volume["name"]?.stringValue ?? "", place)
    case "downwardAPI":
      mode(source["defaultMode"], "\(place).defaultMode")
      for item in source["items"]?.arrayValue ?? [] { downwardFile(item, place) }
    case "projected": projected(source, place)
    default: otherSource(source, kind: kind, place)
    }
    if let target = volume["iscsi"], target["initiatorName"] != nil {
      let name = volume["name"]?.stringValue ?? ""
      if "\(name):\(target["targetPortal"]?.stringValue ?? "")".utf8.count > 64 {
        add(
          .invalid(
            "\(field).name", .string(name),
            "Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if "
              + "iscsi.initiatorName is specified."))
      }
    }
    for extra in sources.dropFirst() {
      // Where it is one too many, upstream misspells this one and that.
      let name = ["cephfs": "cephFS", "downwardAPI": "downwarAPI"][extra] ?? extra
      add(.forbidden("\(field).\(name)", "may not specify more than 1 volume type"))
    }
  }

  private mutating func driver(_ source: JSONValue, _ field: String) {
    driverName(source["driver"]?.stringValue ?? "", "\(field).driver")
    guard let secret = source["nodePublishSecretRef"] else { return }
    if required(secret["name"], "\(field).nodePublishSecretRef.name") {
      let text = secret["name"]?.stringValue ?? ""
      add(NameRules.dns1123Subdomain(text), "\(field).name", .string(text))
    }
  }

  /// A claim that comes and goes with the pod.
  private mutating func ephemeral(_ source: JSONValue, name: String, _ field: String) {
    let place = "\(field).volumeClaimTemplate"
    if let template = source["volumeClaimTemplate"] {
      claimMetadata(template["metadata"], "\(place).metadata")
      claimSpec(template["spec"], "\(place).spec")
    } else {
      add(.required(place))
    }
    guard resource.kind == "Pod", let pod = value("metadata.name")?.stringValue, !pod.isEmpty,
      !name.isEmpty
    else { return }
    let claim = "\(pod)-\(name)"
    for problem in NameRules.dns1123Subdomain(claim) {
      let field = String(field.dropLast(".ephemeral".count))
      add(
        .invalid(
          "\(field).name", .string(name), "PVC name \(GoFormat.quoted(claim)): \(problem)"))
    }
  }

  private mutating func downwardFile(_ item: JSONValue, _ field: String) {
    let path = item["path"]?.stringValue ?? ""
    if required(.string(path), "\(field).path") { newPath(path, "\(field).path") }
    if let reference = item["fieldRef"] {
      fieldReference(reference, "\(field).fieldRef", Self.fileFields)
      if item["resourceFieldRef"] != nil {
        add(
          .invalid(
            field, "resource", "fieldRef and resourceFieldRef can not be specified simultaneously"))
      }
    } else if let reference = item["resourceFieldRef"] {
      resourceReference(reference, "\(field).resourceFieldRef", needsContainer: true)
    } else {
      add(.required(field, "one of fieldRef and resourceFieldRef is required"))
    }
    mode(item["mode"], "\(field).mode")
  }

  /// Files of several sources, no two of which may be the same.
  private mutating func projected(_ source: JSONValue, _ field: String) {
    mode(source["defaultMode"], "\(field).defaultMode")
    var paths: Set<String> = []
    for (index, entry) in (source["sources"]?.arrayValue ?? []).enumerated() {
      let place = "\(field).sources[\(index)]"
      let kinds = ["secret", "configMap", "downwardAPI", "serviceAccountToken"].filter {
        entry[$0] != nil
      }
      for kind in kinds {
        guard let source = entry[kind] else { continue }
        projection(source, kind: kind, "\(place).\(kind)", field)
        for item in source["items"]?.arrayValue ?? [] {
          let path = item["path"]?.stringValue ?? ""
          guard !path.isEmpty, !paths.insert(path).inserted else { continue }
          add(.invalid(field, source["name"] ?? .string(path), "conflicting duplicate paths"))
        }
      }
      if kinds.count > 1 {
        add(.forbidden(place, "may not specify more than 1 volume type per source"))
      }
    }
  }

  private mutating func projection(
    _ source: JSONValue, kind: String, _ field: String, _ volume: String
  ) {
    switch kind {
    case "downwardAPI":
      for item in source["items"]?.arrayValue ?? [] { downwardFile(item, field) }
    case "serviceAccountToken":
      tokenLifetime(source["expirationSeconds"], "\(field).expirationSeconds")
      // Upstream names the volume's source here, not the token's.
      if required(source["path"], "\(volume).path") {
        newPath(source["path"]?.stringValue ?? "", "\(volume).path")
      }
    default:
      required(source["name"], "\(field).name")
      files(source, field)
    }
  }

  mutating func tokenLifetime(_ value: JSONValue?, _ field: String) {
    guard let seconds = value?.intValue else { return }
    if let error = Validation.tokenLifetime(seconds, field) { add(error) }
  }
}

extension Validation {
  /// Why a service account's token can't last so long, or be so short.
  public static func tokenLifetime(_ seconds: Int64, _ field: String) -> FieldError? {
    guard seconds < 600 || seconds > 1 << 32 else { return nil }
    let bound = seconds < 600 ? "less than 10 minutes" : "larger than 2^32 seconds"
    return .invalid(field, .int(seconds), "may not specify a duration \(bound)")
  }
}
