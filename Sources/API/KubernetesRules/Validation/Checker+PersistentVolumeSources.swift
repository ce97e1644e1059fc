import JSONDocument
import KubernetesCore

/// Where the data of a PersistentVolume is.
extension Validation.Checker {
  /// All that there are, in the order in which upstream looks at them: the first one counts.
  static let persistentSources = [
    "hostPath", "gcePersistentDisk", "awsElasticBlockStore", "glusterfs", "flocker", "nfs", "rbd",
    "quobyte", "cephfs", "iscsi", "cinder", "fc", "flexVolume", "azureFile", "vsphereVolume",
    "photonPersistentDisk", "portworxVolume", "azureDisk", "scaleIO", "local", "storageos", "csi",
  ]

  /// - Parameter place: where the volume's specification is.
  mutating func persistentSource(_ spec: JSONValue?, _ place: String) {
    let kinds = Self.persistentSources.filter { spec?[$0] != nil }
    guard let kind = kinds.first, let source = spec?[kind] else {
      add(.required(place, "must specify a volume type"))
      return
    }
    persistentSource(source, kind: kind, of: spec, place)
    for extra in kinds.dropFirst() {
      // Upstream doesn't mind one of them, and writes another in its own way here.
      if extra == "flexVolume" {
        otherSource(spec?[extra] ?? [:], kind: extra, "\(place).\(extra)")
        continue
      }
      let name = extra == "cephfs" ? "cephFS" : extra
      add(.forbidden("\(place).\(name)", "may not specify more than 1 volume type"))
    }
  }

  private mutating func persistentSource(
    _ source: JSONValue, kind: String, of spec: JSONValue?, _ place: String
  ) {
    // Upstream calls one of them by an older name.
    let field = "\(place).\(kind == "gcePersistentDisk" ? "persistentDisk" : kind)"
    switch kind {
    case "hostPath": hostPath(source, field)
    case "nfs": networkShare(source, field)
    case "local": localVolume(source, spec, place)
    case "csi":
      driverName(source["driver"]?.stringValue ?? "", "\(field).driver")
      required(source["volumeHandle"], "\(field).volumeHandle")
      for name in ["controllerPublish", "controllerExpand", "nodePublish", "nodeExpand"] {
        secretReference(source["\(name)SecretRef"], "\(field).\(name)SecretRef")
      }
    default: otherSource(source, kind: kind, field)
    }
    // What a pod says by being in a namespace, a volume says itself.
    switch kind {
    case "glusterfs": glusterNamespace(source["endpointsNamespace"], field)
    case "azureFile":
      if source["secretNamespace"] == "" { add(.required("\(field).secretNamespace")) }
    case "cinder", "storageos":
      if let secret = source["secretRef"] {
        required(secret["namespace"], "\(field).secretRef.namespace")
      }
    case "iscsi":
      if let secret = source["secretRef"] { required(secret["name"], "\(field).secretRef.name") }
    default: break
    }
  }

  private mutating func localVolume(_ source: JSONValue, _ spec: JSONValue?, _ place: String) {
    let path = source["path"]?.stringValue ?? ""
    if required(.string(path), "\(place).local.path") { noBacksteps(path, "\(place).local.path") }
    if spec?["nodeAffinity"] == nil {
      add(.required("\(place).nodeAffinity", "Local volume requires node affinity"))
    }
  }

  private mutating func secretReference(_ reference: JSONValue?, _ field: String) {
    guard let reference else { return }
    for (key, rule) in [
      ("name", NameRules.dns1123Subdomain), ("namespace", NameRules.dns1123Label),
    ] {
      requiredName(reference[key], "\(field).\(key)", rule)
    }
  }

  private mutating func glusterNamespace(_ namespace: JSONValue?, _ field: String) {
    guard let text = namespace?.stringValue else { return }
    let place = "\(field).endpointsNamespace"
    if text.isEmpty {
      add(
        .invalid(place, "", "if the endpointnamespace is set, it must be a valid namespace name"))
    } else {
      add(NameRules.dns1123Label(text), place, .string(text))
    }
  }
}
