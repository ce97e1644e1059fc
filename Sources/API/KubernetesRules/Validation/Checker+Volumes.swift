import JSONDocument
import KubernetesCore

extension Validation.Checker {
  mutating func hostPath(_ source: JSONValue, _ field: String) {
    let path = source["path"]?.stringValue ?? ""
    // Without a path the type is not looked at.
    guard required(.string(path), "\(field).path") else { return }
    noBacksteps(path, "\(field).path")
    oneOf(
      source["type"], "\(field).type",
      [
        "", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File",
        "FileOrCreate", "Socket",
      ])
  }

  static let accessModes = [
    "ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod",
  ]

  mutating func persistentVolumeClaim() { claimSpec(object["spec"], "spec") }

  mutating func claimSpec(_ spec: JSONValue?, _ field: String) {
    let modes = spec?["accessModes"]?.arrayValue ?? []
    if modes.isEmpty {
      add(.required("\(field).accessModes", "at least 1 access mode is required"))
    }
    selector(spec?["selector"], "\(field).selector")
    accessModes(modes, "\(field).accessModes")
    if let amount = spec?.at("resources", "requests", "storage") {
      positive(amount, "\(field).resources[storage]")
    } else {
      add(.required("\(field).resources[storage]"))
    }
    className(spec?["storageClassName"], "\(field).storageClassName")
    oneOf(spec?["volumeMode"], "\(field).volumeMode", ["Block", "Filesystem"])
    dataSources(spec, field)
    className(spec?["volumeAttributesClassName"], "\(field).volumeAttributesClassName")
  }

  private mutating func className(_ value: JSONValue?, _ field: String) {
    guard let name = value?.stringValue, !name.isEmpty else { return }
    add(NameRules.dns1123Subdomain(name), field, .string(name))
  }

  mutating func positive(_ value: JSONValue, _ field: String) {
    if let quantity = value.quantity, quantity <= .zero {
      add(.invalid(field, value, "must be greater than zero"))
    }
  }
}
