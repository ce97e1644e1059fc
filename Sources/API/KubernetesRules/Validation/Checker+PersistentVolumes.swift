import JSONDocument
import KubernetesCore
import KubernetesSchema

/// PersistentVolumes: what all of them say, and what may change.
extension Validation.Checker {
  mutating func persistentVolume() {
    let spec = object["spec"]
    reachability(spec, "spec")
    let capacity = spec?["capacity"]?.objectValue ?? [:]
    if capacity.isEmpty { add(.required("spec.capacity")) }
    if capacity.count != 1 || capacity["storage"] == nil {
      add(.notSupported("spec.capacity", spec?["capacity"]?.sortedByKeys, ["storage"]))
    }
    for (name, amount) in capacity {
      let field = "spec.capacity[\(name)]"
      if let quantity = amount.quantity, quantity.isNegative {
        add(.invalid(field, .int(quantity.value), "must be a valid resource quantity"))
      }
      positive(amount, field)
    }
    oneOf(
      spec?["persistentVolumeReclaimPolicy"], "spec.persistentVolumeReclaimPolicy",
      ["Delete", "Recycle", "Retain"])
    if let affinity = spec?["nodeAffinity"] {
      if let required = affinity["required"] {
        nodeSelector(required, "spec.nodeAffinity.required")
      } else {
        add(.required("spec.nodeAffinity.required", "must specify required node constraints"))
      }
    }
    persistentSource(spec, "spec")
    if let path = spec?.at("hostPath", "path")?.stringValue, Self.isRoot(path),
      spec?["persistentVolumeReclaimPolicy"] == "Recycle"
    {
      add(
        .forbidden(
          "spec.persistentVolumeReclaimPolicy",
          "may not be 'recycle' for a hostPath mount of '/'"))
    }
    if let name = spec?["storageClassName"]?.stringValue, !name.isEmpty {
      add(NameRules.dns1123Subdomain(name), "spec.storageClassName", .string(name))
    }
    oneOf(spec?["volumeMode"], "spec.volumeMode", ["Block", "Filesystem"])
    attributesClass(of: spec)
    let options = "volume.beta.kubernetes.io/mount-options"
    if value("metadata.annotations")?[options] != nil,
      !Self.mountedWithOptions.contains(where: { spec?[$0] != nil })
    {
      add(
        .forbidden(
          "metadata.annotations.\(options)",
          "may not specify mount options for this volume type"))
    }
  }

  /// Volumes that take options from an annotation; a driver has them from `mountOptions`.
  private static let mountedWithOptions = [
    "gcePersistentDisk", "awsElasticBlockStore", "glusterfs", "nfs", "rbd", "quobyte", "iscsi",
    "cinder", "cephfs", "azureFile", "vsphereVolume", "azureDisk", "photonPersistentDisk",
  ]

  /// A volume that is attached without being an object of its own (KEP-625).
  mutating func inlineVolume(_ spec: JSONValue, _ field: String) {
    let context = "in the context of inline volumes"
    for key in ["claimRef", "capacity", "storageClassName", "nodeAffinity"] where spec[key] != nil {
      add(.forbidden("\(field).\(key)", "may not be specified \(context)"))
    }
    if let policy = spec["persistentVolumeReclaimPolicy"], policy != "Retain" {
      add(
        .forbidden("\(field).persistentVolumeReclaimPolicy", "may only be Retain \(context)"))
    }
    if let mode = spec["volumeMode"], mode != "Filesystem" {
      add(
        .forbidden(
          "\(field).volumeMode", "may not specify volumeMode other than Filesystem \(context)"))
    }
    if spec["csi"] == nil {
      add(.required("\(field).csi", "has to be specified \(context)"))
    }
    reachability(spec, field)
    persistentSource(spec, field)
  }

  /// From how many nodes a volume can be reached, and for what.
  private mutating func reachability(_ spec: JSONValue?, _ field: String) {
    let modes = spec?["accessModes"]?.arrayValue ?? []
    if modes.isEmpty { add(.required("\(field).accessModes")) }
    accessModes(modes, "\(field).accessModes")
  }

  /// Whether an absolute path leads nowhere below `/`.
  private static func isRoot(_ path: String) -> Bool {
    path.hasPrefix("/") && path.split(separator: "/").allSatisfy { $0 == "." }
  }

  private mutating func attributesClass(of spec: JSONValue?) {
    guard let name = spec?["volumeAttributesClassName"]?.stringValue else { return }
    let field = "spec.volumeAttributesClassName"
    if required(.string(name), field, "an empty string is disallowed") {
      add(NameRules.dns1123Subdomain(name), field, .string(name))
    }
    if spec?["csi"] == nil {
      add(.required("spec.csi", "has to be specified when using volumeAttributesClassName"))
    }
  }

  /// Where the data is does not change, nor from where it can be reached.
  mutating func persistentVolumeUpdate(_ old: JSONValue) {
    func source(_ spec: JSONValue?) -> JSONValue {
      var source: JSONValue = [:]
      for kind in Self.persistentSources { source[kind] = spec?[kind] }
      return source
    }
    var now = source(object["spec"])
    let before = source(old["spec"])
    let secret = "controllerExpandSecretRef"
    if before["csi"] != nil, before.at("csi", secret) == nil { now.set(nil, at: "csi", secret) }
    if now != before {
      add(
        .forbidden(
          "spec.persistentvolumesource",
          "spec.persistentvolumesource is immutable after creation"
            + HeldForm.difference(from: before, to: now, "core.v1.PersistentVolumeSpec")))
    }
    let mode = value("spec.volumeMode")
    if (mode ?? .null) != (old.at("spec", "volumeMode") ?? .null) {
      add(.invalid("volumeMode", mode, "field is immutable"))
    }
    let affinity = value("spec.nodeAffinity")
    if let before = old.at("spec", "nodeAffinity"),
      !Self.isSame(affinity, asBefore: before)
    {
      add(
        .invalid(
          "nodeAffinity", affinity, "field is immutable, except for updating from beta label to GA")
      )
    }
    if old.at("spec", "volumeAttributesClassName") != nil,
      value("spec.volumeAttributesClassName") == nil
    {
      add(
        .forbidden(
          "spec.volumeAttributesClassName", "update from non-nil value to nil is forbidden"))
    }
  }

  /// Labels of nodes that had other names while they were new.
  private static let grownLabels = [
    "beta.kubernetes.io/os": "kubernetes.io/os", "beta.kubernetes.io/arch": "kubernetes.io/arch",
    "beta.kubernetes.io/instance-type": "node.kubernetes.io/instance-type",
    "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
  ]

  /// Whether an affinity is what it was, but for labels that go by their new names now.
  private static func isSame(_ now: JSONValue?, asBefore before: JSONValue) -> Bool {
    guard let now else { return false }
    switch (now, before) {
    case (.object(let now), .object(let before)):
      return now.count == before.count
        && before.allSatisfy { key, value in
          // To upstream those without another name have an empty one.
          if key == "key", now[key] == .string(grownLabels[value.stringValue ?? ""] ?? "") {
            return true
          }
          return isSame(now[key], asBefore: value)
        }
    case (.array(let now), .array(let before)):
      return now.count == before.count
        && zip(now, before).allSatisfy { isSame($0, asBefore: $1) }
    default: return now == before
    }
  }
}
